// Validate reads a JSON list of replies, and prints those that violate Stripe's OpenAPI description.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stripe/stripe-mock/embedded"
)

func main() {
	var replies []struct {
		Method, Path string
		Status       int
		Body         json.RawMessage
	}
	must(0, json.NewDecoder(os.Stdin).Decode(&replies))
	spec := must(jsonschema.UnmarshalJSON(bytes.NewReader(embedded.OpenAPISpec))).(map[string]any)
	requireNullable(spec)
	allowNull(spec)
	compiler := jsonschema.NewCompiler()
	must(0, compiler.AddResource("stripe.json", spec))

	status := 0
	for _, reply := range replies {
		response := "default"
		if reply.Status == 200 {
			response = "200"
		}
		endpoint := url.PathEscape(strings.ReplaceAll(template(spec, reply.Path), "/", "~1"))
		schema := must(compiler.Compile(fmt.Sprintf("stripe.json#/paths/%s/%s/responses/%s/content/application~1json/schema",
			endpoint, strings.ToLower(reply.Method), response)))
		if err := schema.Validate(must(jsonschema.UnmarshalJSON(bytes.NewReader(reply.Body)))); err != nil {
			fmt.Println(reply.Method, reply.Path, err)
			status = 1
		}
	}
	os.Exit(status)
}

var parameter = regexp.MustCompile(`\{\w+\}`)

// template returns the path of the description that matches a call's, such as /v1/charges/{charge}.
func template(spec map[string]any, called string) string {
	paths := spec["paths"].(map[string]any)
	for name := range paths {
		if matches, _ := path.Match(parameter.ReplaceAllString(name, "*"), called); matches && paths[called] == nil {
			return name
		}
	}
	return called
}

// requireNullable makes the fields of the main objects required if they may be null, since Stripe sends them all.
func requireNullable(spec map[string]any) {
	schemas := spec["components"].(map[string]any)["schemas"].(map[string]any)
	const names = "charge checkout.session customer invoice payment_intent payment_method price refund " +
		"subscription subscription_item webhook_endpoint billing_details payment_method_card payment_method_details_card"
	for name := range strings.FieldsSeq(names) {
		schema := schemas[name].(map[string]any)
		required, _ := schema["required"].([]any)
		for field, property := range schema["properties"].(map[string]any) {
			if property.(map[string]any)["nullable"] == true && !slices.Contains(required, any(field)) {
				required = append(required, field)
			}
		}
		schema["required"] = required
	}
}

// allowNull rewrites OpenAPI's keyword nullable, which JSON Schema does not have.
func allowNull(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			allowNull(element)
		}
	case map[string]any:
		for _, field := range value {
			allowNull(field)
		}
		if value["nullable"] == true {
			schema := maps.Clone(value)
			clear(value)
			value["anyOf"] = []any{schema, map[string]any{"type": "null"}}
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
