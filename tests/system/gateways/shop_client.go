// usage: shop_client ADDRESS CA_FILE
//
// Calls examples/grpc/shop.proto with grpc-go over TLS, and prints each item and status.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"shop"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	tls := must(credentials.NewClientTLSFromFile(os.Args[2], "localhost"))
	client := shop.NewShopClient(must(grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(tls), grpc.WithNoProxy())))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	item := must(client.GetItem(ctx, &shop.GetItemRequest{Name: "tea"}))
	fmt.Println("got", item.Name, item.Cents)

	_, err := client.GetItem(ctx, &shop.GetItemRequest{Name: "crème"})
	fmt.Println(status.Code(err), status.Convert(err).Message())

	stream := must(client.ListItems(ctx, &shop.ListItemsRequest{}))
	for item, err = stream.Recv(); err != io.EOF; item, err = stream.Recv() {
		fmt.Println("listed", must(item, err).Name, item.Cents)
	}
}
