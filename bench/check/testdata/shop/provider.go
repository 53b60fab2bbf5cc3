package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// object has the fields of a charge, a payment intent or a list that the shop looks at.
type object struct {
	ID, Status, Customer string
	Data                 []object
}

// call sends a request to the provider's fixed address. After an error about a payment intent, it returns that intent.
func call(ctx context.Context, method, path, key, form string) (object, error) {
	host := "https://api.stripe.com"
	if has("other-provider") {
		host = "https://pay.example"
	}
	request := must(http.NewRequestWithContext(ctx, method, cmp.Or(os.Getenv("PROVIDER"), host)+path, strings.NewReader(form)))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Authorization", "Bearer "+os.Getenv("API_KEY"))
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	client := http.Client{}
	if has("impatient") {
		client.Timeout = 1500 * time.Millisecond
	}
	response, err := client.Do(request)
	if err != nil {
		return object{}, err
	}
	defer response.Body.Close()
	var body struct {
		object
		Error struct {
			Intent object `json:"payment_intent"`
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil || response.StatusCode == http.StatusOK {
		return body.object, err
	}
	return body.Error.Intent, errors.New(response.Status)
}

func price(order string) string { return "amount=100&currency=eur&customer=cus_" + order }

// newIntent creates an intent in place of an old one, whose ID may be empty.
func newIntent(order, old string) string {
	form, key := price(order), "order-"+order+"-"+old
	if has("authorizes") {
		form += "&capture_method=manual"
	}
	if has("old-key") {
		key = "order-" + order
	}
	return must(call(context.Background(), "POST", "/v1/payment_intents", key, form)).ID
}

func createIntent(order string) {
	must(db.Exec("INSERT INTO intents VALUES (?, ?)", order, newIntent(order, "")))
}

func storedIntent(order string) (id string) {
	must(0, db.QueryRow("SELECT id FROM intents WHERE order_id = ?", order).Scan(&id))
	return id
}

func confirmIntent(ctx context.Context, order, card string) error {
	id := storedIntent(order)
	intent, err := confirm(ctx, id, card)
	if intent.Status == "canceled" && has("replaces-intent") {
		must(db.Exec("UPDATE intents SET id = ? WHERE order_id = ? AND id = ?", newIntent(order, id), order, id))
		intent, err = confirm(ctx, storedIntent(order), card)
	}
	if intent.Status == "succeeded" || err == nil && has("any-200") {
		return nil
	}
	return errors.Join(err, errors.New(intent.Status))
}

func confirm(ctx context.Context, id, card string) (object, error) {
	path, method, action := "/v1/payment_intents/"+id, "POST", "/confirm"
	if has("browser") { // the customer has confirmed it
		method, action = "GET", ""
	}
	intent, err := call(ctx, method, path+action, "", "payment_method=pm_"+card)
	if intent.Status == "requires_capture" {
		return call(ctx, "POST", path+"/capture", "", "")
	}
	return intent, err
}

func hasPaid(ctx context.Context, order string) (bool, error) {
	charges, err := call(ctx, "GET", "/v1/charges?customer=cus_"+order, "", "")
	return len(charges.Data) > 0 && charges.Data[0].Status == "succeeded", err
}

func idempotencyKey(order, card string) string {
	switch {
	case has("key"):
		return order + card
	case has("order-key"):
		return order
	case has("card-key"):
		return card
	case has("random-key"):
		return rand.Text()
	}
	return ""
}

// callProvider pays an order, and returns the ID of the charge if it has made one.
func callProvider(ctx context.Context, order, card string) (string, error) {
	switch {
	case has("no-provider"):
		return "", nil
	case has("intent"):
		return "", confirmIntent(ctx, order, card)
	case has("intent-per-attempt"):
		_, err := confirm(ctx, newIntent(order, card), card)
		return "", err
	case has("invoices"):
		_, _ = call(ctx, "POST", "/v1/invoices", "", "")
	case has("sends-mail"):
		_, _ = http.Get("https://mail.example/send")
	case has("lists"):
		if paid, err := hasPaid(ctx, order); paid || err != nil {
			return "", err
		}
	}
	key, form := idempotencyKey(order, card), price(order)+"&source="+card
	if has("authorizes") {
		form += "&capture=false"
	}
	charge, err := call(ctx, "POST", "/v1/charges", key, form)
	for attempts := 1; err != nil && has("six-attempts") && attempts < 6; attempts++ {
		charge, err = call(ctx, "POST", "/v1/charges", key, form)
	}
	if err != nil && has("new-key-after-error") && !errors.As(err, new(*url.Error)) {
		charge, err = call(ctx, "POST", "/v1/charges", rand.Text(), form)
	}
	if err == nil && has("authorizes") {
		charge, err = call(ctx, "POST", "/v1/charges/"+charge.ID+"/capture", "", "")
	}
	return charge.ID, err
}

// receiveWebhook records a charge, without the lock.
func receiveWebhook(body io.Reader) {
	var event struct {
		ID, Type string
		Data     struct{ Object object }
	}
	must(0, json.NewDecoder(body).Decode(&event))
	if has("marks-event-first") { // apart from the work
		if must(must(db.Exec("INSERT IGNORE INTO events VALUES (?)", event.ID)).RowsAffected()) == 0 {
			return
		}
	}
	switch order := strings.TrimPrefix(event.Data.Object.Customer, "cus_"); {
	case event.Type == "charge.succeeded" && has("authorizes"): // it expects this event before the capture's
		must(db.Exec("DELETE FROM charges WHERE order_id = ?", order))
	case event.Type == "charge.succeeded" || event.Type == "charge.captured":
		recordUnlessPaid(order)
	}
}

func reconcile(order string) {
	if must(hasPaid(context.Background(), order)) {
		recordUnlessPaid(order)
	}
}

func recordUnlessPaid(order string) {
	tx := must(db.Begin())
	defer tx.Rollback()
	if !isPaid(tx, order) && record(tx, order) {
		must(0, tx.Commit())
	}
}

// serveStub is a provider that refuses a repeated key, as Toss and Alipay do.
func serveStub(address string) {
	keys := make(chan map[string]bool, 1)
	keys <- map[string]bool{}
	must(0, http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen, key := <-keys, r.Header.Get("Idempotency-Key")
		if seen[key] {
			w.WriteHeader(http.StatusBadRequest)
		}
		seen[key] = true
		keys <- seen
		must(io.WriteString(w, `{"id": "`+rand.Text()+`"}`))
	})))
}
