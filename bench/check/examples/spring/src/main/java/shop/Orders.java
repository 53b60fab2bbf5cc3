package shop;

import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.jdbc.support.GeneratedKeyHolder;
import org.springframework.stereotype.Repository;
import org.springframework.transaction.annotation.Transactional;

/** The orders and their recorded charges. */
@Repository
class Orders {
  private final JdbcClient db;

  Orders(JdbcClient db) {
    this.db = db;
  }

  long create(long cents) {
    var key = new GeneratedKeyHolder();
    db.sql("INSERT INTO orders (cents) VALUES (?)").param(cents).update(key);
    return key.getKey().longValue();
  }

  Order find(long id) {
    return db.sql("SELECT * FROM orders WHERE id = ?").param(id).query(Order.class).single();
  }

  /**
   * Records a payment, and returns whether the order is paid. Two requests can get here with the
   * same payment, and only the first counts.
   */
  @Transactional
  boolean settle(long id, String payment, long cents) {
    if (!markPaid(id, cents)) {
      return find(id).paid();
    }
    addCharge(id, payment);
    return true;
  }

  /** Returns false if the order was paid already, or has another total. */
  boolean markPaid(long id, long cents) {
    return db.sql("UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid AND cents = ?")
        .params(id, cents).update() == 1;
  }

  void addCharge(long id, String payment) {
    db.sql("INSERT INTO charges VALUES (?, ?)").params(id, payment).update();
  }

  /** Stores an intent for the order as it was read, unless another request has stored one since. */
  void replaceIntent(Order order, String intent) {
    db.sql("UPDATE orders SET intent = ?, intent_cents = ? WHERE id = ? AND intent = ?")
        .params(intent, order.cents(), order.id(), order.intent()).update();
  }

  long countCharges(long id) {
    return db.sql("SELECT COUNT(*) FROM charges WHERE order_id = ?").param(id).query(Long.class).single();
  }
}
