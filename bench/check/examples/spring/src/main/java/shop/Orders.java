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

  /** Records a payment. Two requests can get here with the same one, and only the first counts. */
  @Transactional
  void settle(long id, String payment) {
    if (markPaid(id)) {
      addCharge(id, payment);
    }
  }

  /** Returns false if the order was paid already. */
  boolean markPaid(long id) {
    return db.sql("UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid").param(id).update() == 1;
  }

  void addCharge(long id, String payment) {
    db.sql("INSERT INTO charges VALUES (?, ?)").params(id, payment).update();
  }

  /** Stores the ID of a payment intent unless the order has one, and returns the one that it has. */
  String storeIntent(long id, String intent) {
    db.sql("UPDATE orders SET intent = ? WHERE id = ? AND intent IS NULL").params(intent, id).update();
    return find(id).intent();
  }

  long countCharges(long id) {
    return db.sql("SELECT COUNT(*) FROM charges WHERE order_id = ?").param(id).query(Long.class).single();
  }
}
