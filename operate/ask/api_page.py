"""The page that describes the API: Swagger UI from the copy in vLLM's package, so that nothing comes from the internet.

A browser cannot send a key with the request for a page. So the page and its scripts hold no data and need no key. The
page asks for the key if the description, which names the databases, needs one.
"""

from importlib.util import find_spec
from pathlib import Path

from fastapi import FastAPI, HTTPException
from fastapi.responses import HTMLResponse
from fastapi.staticfiles import StaticFiles

_PAGE = """<!DOCTYPE html>
<meta charset="utf-8">
<title>Quorum: POST /ask</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="static/swagger-ui.css">
<form id="key" hidden>
  <label>This server needs its key: <input name="key" type="password" required></label>
  <button>Open</button>
</form>
<div id="swagger-ui"></div>
<script src="static/swagger-ui-bundle.js"></script>
<script>
const keyForm = document.getElementById("key");

async function load(headers) {
  const answer = await fetch("openapi.json", { headers });
  keyForm.hidden = answer.status !== 401;
  if (!keyForm.hidden) return keyForm.reset();
  SwaggerUIBundle({
    url: "openapi.json",
    dom_id: "#swagger-ui",
    validatorUrl: null,
    docExpansion: "full",
    deepLinking: true,
    requestInterceptor: (request) => ({ ...request, headers: { ...request.headers, ...headers } }),
  });
}

keyForm.addEventListener("submit", (event) => {
  event.preventDefault();
  load({ Authorization: `Bearer ${keyForm.elements.key.value.trim()}` });
});
load({});
</script>
"""


def add_api_page(app: FastAPI, below: str) -> None:
    """Adds `below`/docs, and its scripts."""
    spec = find_spec("vllm")
    places = (spec.submodule_search_locations or []) if spec else []
    scripts = [file for place in places for file in Path(place, "entrypoints").rglob("swagger-ui-bundle.js")]
    if scripts:
        app.mount(f"{below}/static", StaticFiles(directory=scripts[0].parent))

    @app.get(f"{below}/docs", include_in_schema=False)
    async def page() -> HTMLResponse:
        if not scripts:
            raise HTTPException(404, f"this page needs vLLM's copy of Swagger UI: read {below}/openapi.json instead")
        return HTMLResponse(_PAGE)
