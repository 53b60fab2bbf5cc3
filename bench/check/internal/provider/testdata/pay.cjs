// See TestGateway_StripeLibraries.
const stripe = require("stripe")("sk_test_any");

async function main([payload, signature]) {
  if (payload) {
    const event = stripe.webhooks.constructEvent(payload, signature, "whsec_lockcost");
    console.log(event.type, String(event.data.object.amount_received));
    return;
  }
  const intents = stripe.paymentIntents;
  const printCode = (error) => console.log(error.code);
  const customer = (await stripe.customers.create({ email: "a@example.com" })).id;
  const { id } = await intents.create({ amount: 100, currency: "eur", customer, capture_method: "manual" });
  await intents.confirm(id, { payment_method: "pm_card_chargeDeclined" }).catch(printCode);
  console.log((await intents.confirm(id, { payment_method: "pm_card_visa" })).status);
  console.log((await intents.capture(id)).status);
  await intents.cancel(id).catch(printCode);
  for (let i = 0; i < 2; i++) {
    const refund = await stripe.refunds.create({ payment_intent: id, amount: 30 }, { idempotencyKey: "refund" });
    console.log(String(refund.amount));
  }
  console.log(String((await intents.list({ customer })).data.length));
}

main(process.argv.slice(2));
