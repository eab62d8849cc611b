// Package page is the web page of a host: plain modules of JavaScript in assets, without a build step,
// and the points of its charts. Everything else that it shows comes from host/httpapi.
//
// # Concurrency
//
// Page.Run takes one sample for any number of browsers.
//
// # Errors
//
// An unknown asset is a 404.
package page
