// Package relay carries a node's requests to a node that it can't reach, through a third node.
//
// The sender opens the stream /snakepit.v1.Relay/Pass, whose metadata names the target and the method. The third node
// passes the messages and the final status on as they are. So the target may run any release, and a broken
// connection on either leg looks to the sender like that of a direct request.
//
// The third node uses only its direct connection, so no request goes round, and it never repeats a request.
package relay
