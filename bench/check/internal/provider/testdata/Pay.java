import com.stripe.Stripe;
import com.stripe.exception.CardException;
import com.stripe.exception.InvalidRequestException;
import com.stripe.model.Customer;
import com.stripe.model.PaymentIntent;
import com.stripe.model.Refund;
import com.stripe.net.RequestOptions;
import com.stripe.net.Webhook;
import java.util.Map;

/** See TestGateway_StripeLibraries. */
class Pay {
  public static void main(String[] args) throws Exception {
    Stripe.apiKey = "sk_test_any";
    if (args.length > 0) {
      var event = Webhook.constructEvent(args[0], args[1], "whsec_lockcost");
      var paid = (PaymentIntent) event.getDataObjectDeserializer().getObject().orElseThrow();
      System.out.println(event.getType() + " " + paid.getAmountReceived());
      return;
    }
    String customer = Customer.create(Map.of("email", "a@example.com")).getId();
    var intent = PaymentIntent.create(
        Map.of("amount", 100, "currency", "eur", "customer", customer, "capture_method", "manual"));
    try {
      intent.confirm(Map.of("payment_method", "pm_card_chargeDeclined"));
    } catch (CardException e) {
      System.out.println(e.getCode());
    }
    System.out.println(intent.confirm(Map.of("payment_method", "pm_card_visa")).getStatus());
    System.out.println(intent.capture().getStatus());
    try {
      intent.cancel();
    } catch (InvalidRequestException e) {
      System.out.println(e.getCode());
    }
    var key = RequestOptions.builder().setIdempotencyKey("refund").build();
    for (int i = 0; i < 2; i++) {
      System.out.println(Refund.create(Map.of("payment_intent", intent.getId(), "amount", 30), key).getAmount());
    }
    System.out.println(PaymentIntent.list(Map.of("customer", customer)).getData().size());
  }
}
