"""Small folders of CSV files. All rows are made up."""

import csv

SHELVES = [
    (1, "Garden", 1, "Seeds"),
    (1, "Garden", 2, "Pots"),
    (2, "Paint", 1, "Brushes"),
    (2, "Paint", 2, "Tins"),
    (2, "Paint", 3, "Rollers"),
    (3, "Timber", 1, "Boards"),
]
HARDWARE = {
    "shelves: dept_code department shelf_code shelf": SHELVES,
    "customers: customer_id town": [(7001 + n, ("Alford", "Bourne", "Corby")[n % 3]) for n in range(30)],
    "sales: sale_id cust_id dept_code shelf_code amount": [
        (n + 1, 7001 + n * 7 % 30, SHELVES[n % 6][0], SHELVES[n % 6][2], 10 + n % 9) for n in range(120)
    ],
}
BOOKS = [(501 + n, f"Volume {n + 1}", ("Atlas", "Novel", "Poetry")[n % 3]) for n in range(60)]
TEASHOP = {
    "teas: tea_id name category stock": [
        (1, "Assam", "Black", 40),
        (2, "Ceylon", "Black", 25),
        (3, "Sencha", "Green", 10),
        (4, "Rooibos", "Herbal", 5),
    ],
    "packs: pack_id tea_id size price": [(11 + n, 1 + n // 3, "SML"[n % 3], 3 + n) for n in range(12)],
    "order_lines: line_id pack_id quantity": [(n + 1, 11 + n * 5 % 12, 1 + n % 4) for n in range(90)],
}
SPRINTS = {
    "results: resultId race fastest": [(n, 1 + n // 4, 80 + n) for n in range(1, 21)],
    "sprint_results: resultId race points": [(1, 4, 8), (2, 4, 7), (3, 5, 8), (4, 5, 7)],
}


def make_library(*further_books):
    return {
        "books: book_id title genre": [*BOOKS, *further_books],
        "loans: loan_id book_id fee": [(n + 1, 501 + n * n % 60, 1 + n % 5) for n in range(200)],
    }


def write_folder(folder, tables):
    """`tables` has the rows under a heading such as "dog: name age"."""
    folder.mkdir(exist_ok=True)
    for heading, rows in tables.items():
        name, columns = heading.split(": ")
        with open(folder / f"{name}.csv", "w", newline="", encoding="utf-8") as file:
            csv.writer(file).writerows([columns.split(), *rows])
    return str(folder)
