"""A Celery task that credits a wallet exactly once. Run as a program, this file is the service's HTTP server."""

import contextlib
import http.server
import os
import threading
import time

import celery
import psycopg2

app = celery.Celery("app", broker="redis://" + os.environ["LOCKCOST_REDIS"])


def sql(statement, *arguments):
    with contextlib.closing(psycopg2.connect(os.environ["LOCKCOST_LEDGER"])) as db:
        db.autocommit = True
        cursor = db.cursor()
        cursor.execute(statement, arguments)
        return cursor.fetchall() if cursor.description else None


@app.task(name="credit")
def credit(wallet):
    sql("UPDATE wallets SET balance = balance + 100, status = 'done' WHERE id = %s AND status <> 'done'", wallet)


def sweep():
    """Celery loses the task of a killed worker, so this enqueues whatever is overdue."""
    while True:
        time.sleep(1)
        for (wallet,) in sql("SELECT id FROM claims JOIN wallets USING (id) WHERE status = 'new' AND expires < now()"):
            credit.delay(wallet)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        wallet = self.path[1:]
        sql("INSERT INTO claims (id, expires) VALUES (%s, now() + '3s') ON CONFLICT DO NOTHING", wallet)
        credit.delay(wallet)
        self.send_response(200)
        self.end_headers()


if __name__ == "__main__":
    threading.Thread(target=sweep, daemon=True).start()
    http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
