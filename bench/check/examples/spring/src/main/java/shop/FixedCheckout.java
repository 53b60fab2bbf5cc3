package shop;

import com.stripe.StripeClient;
import com.stripe.exception.CardException;
import com.stripe.exception.StripeException;
import com.stripe.model.PaymentIntent;
import com.stripe.net.RequestOptions;
import com.stripe.param.PaymentIntentConfirmParams;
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
      return charge(id, card);
    } catch (CardException e) {
      return Result.DECLINED;
    } finally {
      try {
        lock.unlock();
      } catch (RuntimeException e) { // the payment stands all the same
        log.warn("Releasing the lock of order {}: {}", id, e.toString());
      }
    }
  }

  private Result charge(long id, String card) throws StripeException {
    for (Order order = orders.find(id); !order.paid(); order = orders.find(id)) {
      if (!order.intent().isEmpty()) {
        PaymentIntent payment = confirm(order, card);
        if (payment.getStatus().equals("succeeded")) {
          return orders.settle(id, payment.getId(), payment.getAmountReceived()) ? Result.PAID : Result.TOTAL_CHANGED;
        }
        if (!payment.getStatus().equals("canceled")) { // in any other status, it may still succeed
          return Result.IN_PROGRESS;
        }
      }
      orders.replaceIntent(order, createIntent(order));
    }
    return Result.PAID;
  }

  /** Confirms the stored intent, which takes one card after another but succeeds only once. */
  private PaymentIntent confirm(Order order, String card) throws StripeException {
    var intents = stripe.v1().paymentIntents();
    try {
      if (order.intentCents() != order.cents()) {
        return intents.cancel(order.intent());
      }
      return intents.confirm(order.intent(), PaymentIntentConfirmParams.builder().setPaymentMethod(card).build());
    } catch (CardException e) {
      throw e;
    } catch (StripeException e) { // this attempt or an earlier one may have paid all the same
      PaymentIntent payment = intents.retrieve(order.intent());
      if (payment.getStatus().equals("requires_payment_method")) { // none has, and only the error says why
        throw e;
      }
      return payment;
    }
  }

  private String createIntent(Order order) throws StripeException {
    String old = order.intent().isEmpty() ? "none" : order.intent();
    for (int n = 0; ; n++) {
      // A retry derives the same keys, and so finds the intent after a timeout or a failover of the database.
      // In production, use a UUID as the order's ID: a failover can issue a serial number again.
      String key = "order-" + order.id() + "-" + order.cents() + "-" + old + "-" + n;
      // The library's own retries would replay each new error, and keep this loop going in an outage.
      var options = RequestOptions.builder().setIdempotencyKey(key).setMaxNetworkRetries(0).build();
      try {
        return stripe.v1().paymentIntents().create(order.payment().build(), options).getId();
      } catch (StripeException e) {
        var error = e.getStripeError();
        if (error == null || !error.getLastResponse().headers().allValues("Idempotent-Replayed").contains("true")) {
          throw e;
        }
      }
    }
  }
}
