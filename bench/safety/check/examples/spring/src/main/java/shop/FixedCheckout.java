package shop;

import com.stripe.StripeClient;
import com.stripe.exception.CardException;
import com.stripe.exception.IdempotencyException;
import com.stripe.exception.StripeException;
import com.stripe.net.RequestOptions;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.stereotype.Service;

/** Charges once, even if the lock is lost. The lock only spares Stripe a second call. */
@Service
@ConditionalOnExpression("'${FIXED:}' == '1'")
class FixedCheckout implements Checkout {
  private static final Logger log = LoggerFactory.getLogger(FixedCheckout.class);

  private final RedissonClient redisson;
  private final StripeClient stripe;
  private final Orders orders;

  FixedCheckout(RedissonClient redisson, StripeClient stripe, Orders orders) {
    this.redisson = redisson;
    this.stripe = stripe;
    this.orders = orders;
  }

  // Not @Transactional: the transaction begins and ends inside the lock, in Orders.settle.
  @Override
  public Result pay(long id, String card) throws StripeException {
    RLock lock = redisson.getLock("lock:order:" + id);
    if (!lock.tryLock()) {
      return Result.IN_PROGRESS;
    }
    try {
      return charge(orders.find(id), card);
    } finally {
      try {
        lock.unlock();
      } catch (RuntimeException e) { // the payment stands all the same
        log.warn("Releasing the lock of order {}: {}", id, e.toString());
      }
    }
  }

  private Result charge(Order order, String card) throws StripeException {
    if (order.paid()) {
      return Result.PAID;
    }
    // Whoever pays this order sends the same key, so Stripe charges once. Stripe also replays a
    // decline, so the key changes after one. It must change at no other time: after a timeout,
    // the customer may have paid.
    String key = "order-" + order.id() + "-attempt-" + order.declines();
    var options = RequestOptions.builder().setIdempotencyKey(key).build();
    try {
      orders.settle(order.id(), stripe.v1().paymentIntents().create(order.payment(card), options).getId());
      return Result.PAID;
    } catch (CardException e) {
      orders.countDecline(order);
      return Result.DECLINED;
    } catch (IdempotencyException e) {
      return Result.IN_PROGRESS; // an earlier payment, with another card, is not settled
    }
  }
}
