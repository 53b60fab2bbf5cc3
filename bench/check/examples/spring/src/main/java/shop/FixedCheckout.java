package shop;

import com.stripe.StripeClient;
import com.stripe.exception.ApiException;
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
    var intents = stripe.v1().paymentIntents();
    String intent = order.intent() != null ? order.intent() : orders.storeIntent(order.id(), createIntent(order));
    PaymentIntent payment;
    try {
      // An intent can be confirmed again after a decline, with any card, but it succeeds only
      // once. A card that needs 3-D Secure counts as declined.
      payment = intents.confirm(
          intent, PaymentIntentConfirmParams.builder().setPaymentMethod(card).setErrorOnRequiresAction(true).build());
    } catch (CardException e) {
      return Result.DECLINED;
    } catch (StripeException e) { // this attempt or an earlier one may have paid all the same
      payment = intents.retrieve(intent);
    }
    if (!payment.getStatus().equals("succeeded")) {
      return Result.IN_PROGRESS;
    }
    orders.settle(order.id(), intent);
    return Result.PAID;
  }

  private String createIntent(Order order) throws StripeException {
    var intents = stripe.v1().paymentIntents();
    try {
      // The key finds the intent again if a failover of the database has lost its ID.
      var key = RequestOptions.builder().setIdempotencyKey("order-" + order.id()).build();
      return intents.create(order.payment().build(), key).getId();
    } catch (ApiException e) {
      // The key would repeat this error. A spare intent does no harm, since it is never confirmed.
      return intents.create(order.payment().build()).getId();
    }
  }
}
