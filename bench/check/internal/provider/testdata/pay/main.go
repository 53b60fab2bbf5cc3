// Pay is the Go program of TestGateway_StripeLibraries.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/stripe/stripe-go/v85"
	"github.com/stripe/stripe-go/v85/customer"
	"github.com/stripe/stripe-go/v85/paymentintent"
	"github.com/stripe/stripe-go/v85/refund"
	"github.com/stripe/stripe-go/v85/webhook"
)

func main() {
	stripe.Key = "sk_test_any"
	if len(os.Args) > 1 {
		event := must(webhook.ConstructEvent([]byte(os.Args[1]), os.Args[2], "whsec_lockcost"))
		fmt.Println(event.Type, event.Data.Object["amount_received"])
		return
	}
	buyer := must(customer.New(&stripe.CustomerParams{Email: new("a@example.com")})).ID
	id := must(paymentintent.New(&stripe.PaymentIntentParams{
		Amount: new(int64(100)), Currency: new("eur"), Customer: &buyer, CaptureMethod: new("manual"),
	})).ID
	confirm := func(card string) (*stripe.PaymentIntent, error) {
		return paymentintent.Confirm(id, &stripe.PaymentIntentConfirmParams{PaymentMethod: &card})
	}
	printCode(confirm("pm_card_chargeDeclined"))
	fmt.Println(must(confirm("pm_card_visa")).Status)
	fmt.Println(must(paymentintent.Capture(id, nil)).Status)
	printCode(paymentintent.Cancel(id, nil))
	for range 2 {
		params := &stripe.RefundParams{PaymentIntent: &id, Amount: new(int64(30))}
		params.SetIdempotencyKey("refund")
		fmt.Println(must(refund.New(params)).Amount)
	}
	fmt.Println(len(paymentintent.List(&stripe.PaymentIntentListParams{Customer: &buyer}).PaymentIntentList().Data))
}

func printCode(_ *stripe.PaymentIntent, err error) { fmt.Println(err.(*stripe.Error).Code) }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
