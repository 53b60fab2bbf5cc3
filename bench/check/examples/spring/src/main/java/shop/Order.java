package shop;

import com.stripe.param.PaymentIntentCreateParams;
import com.stripe.param.PaymentIntentCreateParams.AutomaticPaymentMethods;

/** A row of the table of orders. The ID of its payment intent is empty until one is stored. */
record Order(long id, long cents, boolean paid, String intent, long intentCents) {
  /** Returns the parameters of an intent for this order. Without redirects, it needs no return URL. */
  PaymentIntentCreateParams.Builder payment() {
    var methods = AutomaticPaymentMethods.builder()
        .setEnabled(true).setAllowRedirects(AutomaticPaymentMethods.AllowRedirects.NEVER).build();
    return PaymentIntentCreateParams.builder()
        .setAmount(cents).setCurrency("usd").putMetadata("order", Long.toString(id))
        .setAutomaticPaymentMethods(methods);
  }
}
