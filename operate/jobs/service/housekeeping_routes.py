"""The routes that move a job to the front, delete jobs, and show and free the service's disk."""

from fastapi import FastAPI, HTTPException

from operate.jobs.service.deletion import clean_up, delete_jobs
from operate.jobs.service.disk_usage import measure_usage
from operate.jobs.service.dispatcher import Dispatcher
from operate.jobs.service.housekeeping_messages import Cleanup, Deleted, Deletion, DiskUsage
from operate.jobs.service.messages import JobView, Order
from operate.jobs.service.queue import JobQueue
from operate.jobs.service.views import Views


def add_housekeeping_routes(app: FastAPI, queue: JobQueue, dispatcher: Dispatcher) -> None:
    @app.post("/api/jobs/{job}/front", tags=["jobs"])
    def move_job_to_front(job: str, order: Order) -> JobView:
        """Puts a job before all others that wait. No running job is stopped for it."""
        if queue.store.find(job) is None:
            raise HTTPException(404, f"a job {job} does not exist")
        running = Views(queue.store.list_jobs(), dispatcher).list_running()
        moved = queue.move_to_front(job, order, running)
        return Views(queue.store.list_jobs(), dispatcher).view(moved)

    @app.post("/api/delete", tags=["housekeeping"])
    def delete(order: Deletion) -> Deleted:
        """Says what goes with these ended jobs, and with `confirmed` deletes it. It refuses a run that is needed."""
        return delete_jobs(queue, order)

    @app.post("/api/clean", tags=["housekeeping"])
    def clean(order: Cleanup) -> Deleted:
        """Says what nothing needs, and with `confirmed` deletes it."""
        return clean_up(queue, order)

    @app.get("/api/disk", tags=["housekeeping"])
    def read_disk() -> DiskUsage:
        """The free space, and the size of each run."""
        return measure_usage(queue)
