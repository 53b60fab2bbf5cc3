package shop;

import com.stripe.StripeClient;
import com.stripe.exception.CardException;
import com.stripe.exception.StripeException;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** Looks right, passes its unit tests, and has two bugs. */
@Service
@ConditionalOnExpression("'${FIXED:}' != '1'")
class BuggyCheckout implements Checkout {
  private final RedissonClient redisson;
  private final StripeClient stripe;
  private final Orders orders;

  BuggyCheckout(RedissonClient redisson, StripeClient stripe, Orders orders) {
    this.redisson = redisson;
    this.stripe = stripe;
    this.orders = orders;
  }

  @Override
  @Transactional
  public Result pay(long id, String card) throws StripeException {
    RLock lock = redisson.getLock("lock:order:" + id);
    if (!lock.tryLock()) {
      return Result.IN_PROGRESS;
    }
    try {
      Order order = orders.find(id);
      if (!order.paid()) {
        // Bug: the library makes up an idempotency key for each call. That covers its own
        // retries, but not a second request for the same order.
        var payment = stripe.v1().paymentIntents().create(
            order.payment().setPaymentMethod(card).setConfirm(true).build());
        if (!payment.getStatus().equals("succeeded")) {
          return Result.IN_PROGRESS;
        }
        orders.markPaid(id, payment.getAmountReceived());
        orders.addCharge(id, payment.getId());
      }
      return Result.PAID;
    } catch (CardException e) {
      return Result.DECLINED;
    } finally {
      // Bug: Spring commits after this method returns. Until then, the next holder of the lock
      // finds the order unpaid.
      lock.unlock();
    }
  }
}
