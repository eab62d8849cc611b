// Package orderpb has the messages with which the benchmark sends an order by gRPC. server.py answers them.
package orderpb
