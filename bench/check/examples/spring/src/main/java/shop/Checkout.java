package shop;

import com.stripe.exception.StripeException;

/** Pays orders. */
interface Checkout {
  enum Result { PAID, DECLINED, IN_PROGRESS, TOTAL_CHANGED }

  Result pay(long id, String card) throws StripeException;
}
