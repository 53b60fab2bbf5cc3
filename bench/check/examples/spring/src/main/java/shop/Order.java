package shop;

import com.stripe.param.PaymentIntentCreateParams;

/** A row of the table of orders. The ID of its payment intent is null until one is stored. */
record Order(long id, long cents, boolean paid, String intent) {
  /** Returns the parameters of a payment intent for this order. */
  PaymentIntentCreateParams.Builder payment() {
    return PaymentIntentCreateParams.builder().setAmount(cents).setCurrency("usd");
  }
}
