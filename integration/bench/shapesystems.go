package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/bench/orderpb"
)

// startForShapes starts a system of shapeStage.
func (s *systems) startForShapes(ctx context.Context, name string, w workload) (system, error) {
	if err := s.loadSamples(ctx); err != nil {
		return nil, err
	}
	switch name {
	case overHTTP:
		return s.startShapesByHTTP(ctx, w)
	case fastAPI, fastAPIFromGo:
		return s.startShapesOnFastAPI(ctx, name)
	case grpcUnary:
		return s.startOrderServer(ctx)
	}
	sp, err := s.embedWithJobs(ctx, w)
	return s.checked(callOf(sp, "")), err
}

// callOf calls the tool that has a shape's name and a suffix, with typed structs.
func callOf(sp snakepit.Caller, suffix string) sampleCall {
	return func(ctx context.Context, s *sample) (any, error) {
		result := s.newResult()
		return result, sp.Call(ctx, s.name+suffix, s.arguments, result)
	}
}

func (s *systems) startShapesByHTTP(ctx context.Context, w workload) (system, error) {
	h, err := s.serve(ctx, "shapes", w)
	if err != nil {
		return nil, err
	}
	token, err := h.ask(ctx, "token", "create", "bench")
	return s.postsOfSamples([]string{strings.TrimPrefix(h.URL, "http://")}, token), err
}

// startShapesOnFastAPI starts as many processes as a host has workers. A single caller uses only the first.
func (s *systems) startShapesOnFastAPI(ctx context.Context, name string) (system, error) {
	var addresses []string
	for range workers {
		p, err := s.process(ctx, s.python, shapesFolder+"twin.py")
		if err != nil {
			return nil, err
		}
		if name == fastAPIFromGo {
			return s.checked(typedPostTo(p.ready)), nil
		}
		addresses = append(addresses, p.ready)
	}
	return s.postsOfSamples(addresses, "unused"), nil
}

// typedPostTo calls as a Go program does that uses net/http and encoding/json.
func typedPostTo(address string) sampleCall {
	return func(ctx context.Context, s *sample) (any, error) {
		body, err := json.Marshal(s.arguments)
		if err != nil {
			return nil, err
		}
		answer, err := postJSON(ctx, address, "unused", s.name, body)
		if err != nil {
			return nil, err
		}
		result := s.newResult()
		return result, json.Unmarshal(answer, result)
	}
}

func postJSON(ctx context.Context, address, token, tool string, body []byte) (json.RawMessage, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/v1/tools/"+tool, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("POST %s: %s: %.300s", tool, response.Status, answer)
	}
	return answer, errors.Join(err, response.Body.Close())
}

// postsOfSamples returns a system that posts a sample's JSON, and reads the answers without decoding them.
func (s *systems) postsOfSamples(addresses []string, token string) system {
	postOnce := func(ctx context.Context, s *sample) (any, error) {
		return postJSON(ctx, addresses[0], token, s.name, s.Body)
	}
	return s.afterCheck(postOnce, func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		sample := s.samples[w.shape]
		return exchangeWith(ctx, addresses, w, d, func(address netip.AddrPort) exchange {
			return exchange{address: address, request: requestOf(address, token, sample.name, sample.Body)}
		})
	})
}

// startOrderServer starts Python's gRPC server, which gets the order of the shape oneOrder as a message.
func (s *systems) startOrderServer(ctx context.Context) (system, error) {
	socket := filepath.Join(s.dir, "orders.sock")
	if _, err := s.process(ctx, s.python, folder+"orderpb/server.py", socket); err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, conn.Close)
	var given orderArguments
	if err := json.Unmarshal(s.samples[oneOrder].Body, &given); err != nil {
		return nil, err
	}
	sent, got := messageOf(given.Order), new(orderpb.Order)
	if err := conn.Invoke(ctx, echoOfOrders, sent, got); err != nil || !proto.Equal(sent, got) {
		return nil, errors.Join(fmt.Errorf("the order comes back as %v", got), err)
	}
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) {
			return 0, conn.Invoke(ctx, echoOfOrders, sent, new(orderpb.Order))
		})
	}, nil
}

const echoOfOrders = "/bench.Orders/Echo"

func messageOf(o order) *orderpb.Order {
	message := &orderpb.Order{Id: int64(o.ID), Customer: o.Customer, Placed: timestamppb.New(o.Placed), Note: o.Note}
	message.State = map[string]orderpb.Order_State{"open": orderpb.Order_STATE_OPEN, "paid": orderpb.Order_STATE_PAID}[o.State]
	for _, line := range o.Lines {
		message.Lines = append(message.Lines, &orderpb.Line{Sku: line.SKU, Count: int64(line.Count), Price: line.Price})
	}
	return message
}
