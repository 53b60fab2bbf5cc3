package shop;

import com.stripe.param.PaymentIntentCreateParams;

/** A row of the table of orders. */
record Order(long id, long cents, boolean paid, int declines) {
  /** Returns the request that charges a card for this order. */
  PaymentIntentCreateParams payment(String card) {
    return PaymentIntentCreateParams.builder()
        .setAmount(cents).setCurrency("usd").setPaymentMethod(card).setConfirm(true)
        .setErrorOnRequiresAction(true) // a card that needs the customer's confirmation counts as declined
        .build();
  }
}
