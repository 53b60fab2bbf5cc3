package shop;

import com.stripe.exception.StripeException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
class OrderController {
  private static final Logger log = LoggerFactory.getLogger(OrderController.class);

  private final Orders orders;
  private final Checkout checkout;

  OrderController(Orders orders, Checkout checkout) {
    this.orders = orders;
    this.checkout = checkout;
  }

  @PostMapping("/orders")
  long create() {
    return orders.create(1999);
  }

  @PostMapping("/orders/{id}/pay")
  ResponseEntity<String> pay(@PathVariable long id, @RequestParam String card) throws StripeException {
    return switch (checkout.pay(id, card)) {
      case PAID -> ResponseEntity.ok("paid");
      case DECLINED -> ResponseEntity.status(402).body("the card was declined");
      case IN_PROGRESS -> ResponseEntity.status(409).body("a payment is in progress");
      case TOTAL_CHANGED -> ResponseEntity.status(409).body("the total has changed since the payment");
    };
  }

  @ExceptionHandler
  ResponseEntity<String> paymentFailed(StripeException e) {
    log.error("The payment has failed", e); // its text can name the account or repeat the request, so only log it
    return ResponseEntity.status(502).body("the payment has failed");
  }

  @GetMapping("/orders/{id}/charges/count")
  long countCharges(@PathVariable long id) {
    return orders.countCharges(id);
  }
}
