// usage: shop_server ADDRESS
//
// Serves examples/grpc/shop.proto with grpc-go, its reflection and its health service.
package main

import (
	"context"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/status"

	"shop"
)

type server struct{ shop.UnimplementedShopServer }

func (server) GetItem(_ context.Context, request *shop.GetItemRequest) (*shop.Item, error) {
	switch request.Name {
	case "rum":
		return nil, status.Error(codes.NotFound, "we have no rum")
	case "old":
		time.Sleep(8 * time.Second)
	}
	time.Sleep(10 * time.Millisecond)
	return &shop.Item{Name: request.Name}, nil
}

func (server) ListItems(_ *shop.ListItemsRequest, stream shop.Shop_ListItemsServer) error {
	if err := stream.Send(&shop.Item{Name: "tea"}); err != nil {
		return err
	}
	return stream.Send(&shop.Item{Name: "jam"})
}

func main() {
	stopped, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	listener, err := net.Listen("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	s := grpc.NewServer(grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: time.Second}))
	shop.RegisterShopServer(s, server{})
	grpc_health_v1.RegisterHealthServer(s, health.NewServer())
	reflection.Register(s)
	go s.Serve(listener)
	<-stopped.Done()
	s.GracefulStop()
}
