"""A shop's payment service: Flask, redis-py, PostgreSQL and Stripe's library.

As it stands, it can charge a customer twice. FIXED=1 selects the version that cannot.
"""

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
                id     bigserial PRIMARY KEY,
                cents  integer NOT NULL,
                paid   boolean NOT NULL DEFAULT false,
                intent text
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
    finally:
        try:
            lock.release()
        except redis.RedisError as error:  # the payment stands all the same
            app.logger.warning("releasing the lock of order %d: %s", order, error)


def pay_trusting_the_lock(order, card):
    cents, paid, _ = read_order(order)
    if paid:
        return "paid"
    try:
        # The bug: Stripe's library makes up an idempotency key for each call. That covers its
        # own retries, but not a second request for the same order.
        payment = stripe.PaymentIntent.create(
            amount=cents, currency="usd", payment_method=card, confirm=True, error_on_requires_action=True
        )
    except stripe.CardError:
        return "the card was declined", 402
    with database() as db:
        db.execute("UPDATE orders SET paid = true WHERE id = %s", [order])
        db.execute("INSERT INTO charges VALUES (%s, %s)", [order, payment.id])
    return "paid"


def pay_once(order, card):
    cents, paid, intent = read_order(order)
    if paid:
        return "paid"
    if intent is None:
        intent = store_intent(order, cents)
    try:
        # An intent can be confirmed again after a decline, with any card, but it succeeds only
        # once. A card that needs 3-D Secure counts as declined.
        payment = stripe.PaymentIntent.confirm(intent, payment_method=card, error_on_requires_action=True)
    except stripe.CardError:
        return "the card was declined", 402
    except stripe.StripeError:  # this attempt or an earlier one may have paid all the same
        payment = stripe.PaymentIntent.retrieve(intent)
    if payment.status != "succeeded":
        return "the payment is not settled; try again", 409
    with database() as db:
        # Two requests can get here with the same payment. Only the first records it.
        if db.execute("UPDATE orders SET paid = true WHERE id = %s AND NOT paid", [order]).rowcount:
            db.execute("INSERT INTO charges VALUES (%s, %s)", [order, payment.id])
    return "paid"


def store_intent(order, cents):
    """Creates a payment intent, and returns the ID of the first that any request has stored."""
    try:
        # The key finds the intent again if a failover of the database has lost its ID.
        created = stripe.PaymentIntent.create(amount=cents, currency="usd", idempotency_key=f"order-{order}")
    except stripe.APIError:
        # The key would repeat this error. A spare intent does no harm, since it is never confirmed.
        created = stripe.PaymentIntent.create(amount=cents, currency="usd")
    with database() as db:
        update = "UPDATE orders SET intent = coalesce(intent, %s) WHERE id = %s RETURNING intent"
        return db.execute(update, [created.id, order]).fetchone()[0]


def read_order(order):
    with database() as db:
        return db.execute("SELECT cents, paid, intent FROM orders WHERE id = %s", [order]).fetchone() or abort(404)
