// Package page is the web page of a host: plain modules of JavaScript in assets, without a
// build step, and the points of its charts. Everything else that it shows comes from host/internal/doors/httpapi.
//
// # Forms
//
// A tool's form has a field for each parameter: a text, a number, a choice, a file picker, or JSON. In the
// JSON of a class with files inside, "@notes.txt" stands for the chosen file of that name. An optional field
// that is left empty isn't sent. An example comes from Field(examples=…), the default or the type. Ctrl+Enter
// runs the tool, unless it's running.
//
// # Results
//
// Chunks appear as they arrive, except beside an Input of more than 64 KiB, since a browser can't read while
// it sends. The texts of a stream are joined as they are if one of them begins or ends with white space, and
// otherwise get a line each. An RGB or RGBA array of at least 16 by 16 pixels is shown as a picture.
//
// A member of a result whose schema has the keyword x-bundles is a list of a cell's outputs. They are shown in order,
// each by its richest form. HTML and SVG go into frame.html, whose own policy allows styles and no script.
//
// The page shows 100,000 characters and 200 files or outputs of a result, 1,000,000 characters of a stream's
// text, and the first 200 and the newest of other chunks. "Save as JSON" has the rest, up to 128 MiB of a
// stream.
//
// # Addresses
//
// The fragment names the view, and its query holds the search and the filters: #jobs?state=failed&tool=index,
// #jobs?id=ID for a record, and #logs?job=ID. See address.js.
//
// # Requests
//
// Each view asks the host every two seconds. A request fails after ten seconds of silence, except for a tool's run
// and an action. An action asks first, keeps a refusal in its dialog, and reports what the host has answered.
//
// # Concurrency
//
// Page.Run takes one sample for any number of browsers.
//
// # Errors
//
// An unknown asset is a 404.
package page
