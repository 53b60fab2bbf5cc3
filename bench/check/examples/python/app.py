"""A shop's payment service: Flask, redis-py, PostgreSQL and Stripe's library.

As it stands, it can charge a customer twice. FIXED=1 selects the version that cannot.
"""

import itertools
import os

import psycopg
import redis
import stripe
from flask import Flask, abort, request

FIXED = os.environ.get("FIXED") == "1"

app = Flask(__name__)
locks = redis.from_url(os.environ.get("REDIS_URL", "redis://localhost"), socket_timeout=2)
stripe.api_key = os.environ.get("STRIPE_API_KEY")


def database():
    """Returns a connection. A with statement commits its transaction, and closes it."""
    return psycopg.connect(os.environ["DATABASE_URL"])


@app.cli.command()
def create_tables():
    with database() as db:
        db.execute("""
            CREATE TABLE IF NOT EXISTS orders (
                id           bigserial PRIMARY KEY,
                cents        integer NOT NULL,
                paid         boolean NOT NULL DEFAULT false,
                intent       text NOT NULL DEFAULT '',
                intent_cents integer
            );
            CREATE TABLE IF NOT EXISTS charges (
                order_id bigint NOT NULL REFERENCES orders,
                payment  text NOT NULL
            )""")


@app.post("/orders")
def create_order():
    with database() as db:
        (order,) = db.execute("INSERT INTO orders (cents) VALUES (1999) RETURNING id").fetchone()
    return str(order), 201


@app.get("/orders/<int:order>/charges/count")
def count_charges(order):
    with database() as db:
        (count,) = db.execute("SELECT count(*) FROM charges WHERE order_id = %s", [order]).fetchone()
    return str(count)


@app.post("/orders/<int:order>/pay")
def pay(order):
    # The lock is used correctly: it has an owner, and is released after the commit. But it
    # ends after five seconds whether or not the payment has, and Redis can lose it.
    lock = locks.lock(f"lock:order:{order}", timeout=5)
    if not lock.acquire(blocking=False):
        return "a payment is in progress", 409
    try:
        return (pay_once if FIXED else pay_trusting_the_lock)(order, request.form["card"])
    except stripe.CardError:
        return "the card was declined", 402
    except stripe.StripeError as error:  # its text can name the account or repeat the request, so only log it
        app.logger.error("paying order %d: %s", order, error)
        return "the payment has failed", 502
    finally:
        try:
            lock.release()
        except redis.RedisError as error:  # the payment stands all the same
            app.logger.warning("releasing the lock of order %d: %s", order, error)


def pay_trusting_the_lock(order, card):
    cents, paid, _, _ = read_order(order)
    if paid:
        return "paid"
    # The bug: Stripe's library makes up an idempotency key for each call. That covers its
    # own retries, but not a second request for the same order.
    payment = create_intent(order, cents, payment_method=card, confirm=True)
    if payment.status != "succeeded":
        return f"the payment is {payment.status}", 409
    with database() as db:
        db.execute("UPDATE orders SET paid = true WHERE id = %s", [order])
        db.execute("INSERT INTO charges VALUES (%s, %s)", [order, payment.id])
    return "paid"


def pay_once(order, card):
    while True:
        cents, paid, intent, intent_cents = read_order(order)
        if paid:
            return "paid"
        if intent:
            payment = confirm(intent, card, total_changed=intent_cents != cents)
            if payment.status == "succeeded":
                return record(order, payment)
            if payment.status != "canceled":  # in any other status, it may still succeed
                return f"the payment is {payment.status}", 409
        replace_intent(order, cents, intent)


def confirm(intent, card, total_changed):
    """Confirms the stored intent, which takes one card after another but succeeds only once."""
    try:
        if total_changed:
            return stripe.PaymentIntent.cancel(intent)
        return stripe.PaymentIntent.confirm(intent, payment_method=card)
    except stripe.CardError:
        raise
    except stripe.StripeError:  # this attempt or an earlier one may have paid all the same
        payment = stripe.PaymentIntent.retrieve(intent)
        if payment.status == "requires_payment_method":  # none has, and only the error says why
            raise
        return payment


def replace_intent(order, cents, old):
    """Gives a new intent to an order that has none, or a canceled one, unless another request is first."""
    for n in itertools.count():
        # A retry derives the same keys, and so finds the intent after a timeout or a failover of the database.
        # In production, use a UUID as the order's ID: a failover can issue a serial number again.
        key = f"order-{order}-{cents}-{old or 'none'}-{n}"
        try:
            # The library's own retries would replay each new error, and keep this loop going in an outage.
            new = create_intent(order, cents, idempotency_key=key, max_network_retries=0)
            break
        except stripe.StripeError as error:
            if error.headers.get("Idempotent-Replayed") != "true":
                raise
    with database() as db:
        update = "UPDATE orders SET intent = %s, intent_cents = %s WHERE id = %s AND intent = %s"
        db.execute(update, [new.id, cents, order, old])


def record(order, payment):
    with database() as db:
        # Two requests can get here with the same payment. Only the first records it.
        update = "UPDATE orders SET paid = true WHERE id = %s AND NOT paid AND cents = %s"
        if db.execute(update, [order, payment.amount_received]).rowcount:
            db.execute("INSERT INTO charges VALUES (%s, %s)", [order, payment.id])
            return "paid"
    _, paid, _, _ = read_order(order)
    return "paid" if paid else ("the total has changed since the payment", 409)


def create_intent(order, cents, **options):
    methods = {"enabled": True, "allow_redirects": "never"}  # so that a confirmation needs no return_url
    return stripe.PaymentIntent.create(
        amount=cents, currency="usd", metadata={"order": str(order)}, automatic_payment_methods=methods, **options
    )


def read_order(order):
    with database() as db:
        query = "SELECT cents, paid, intent, intent_cents FROM orders WHERE id = %s"
        return db.execute(query, [order]).fetchone() or abort(404)
