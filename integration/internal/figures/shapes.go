package main

import "slices"

// The names in this file must match those in integration/bench/shapeworkloads.go and large.go.

func ordinaryShapes() []row {
	return []row{
		{"one_model", "an order with three lines, as a model, both ways", ""},
		{"models_in", "1,000 orders in", ""},
		{"models_out", "1,000 orders out", ""},
		{"vectors_in", "32 lists of 384 floats in", ""},
		{"vectors_out", "32 lists of 384 floats out", ""},
		{"dicts_out", "1,000 plain dicts out", ""},
		{"text", "a text of 120 KB, both ways", ""},
		{"ordinary-mean", "**these seven, on average**", ""},
		{"ordinary-worst", "**these seven, at worst**", ""},
	}
}

func serviceShapes() []row {
	return []row{
		{"payment", "a payment, as models, both ways", ""},
		{"chat", "a chat of 40 messages with a tagged union, in", ""},
		{"issues_out", "100 issues with users and enums, out", ""},
		{"search_out", "50 search hits with free-form dicts, out", ""},
		{"thread", "121 comments in a recursive model, both ways", ""},
		{"geojson_out", "GeoJSON with 5,000 tuples, out", ""},
		{"ledger_out", "1,000 dataclasses of UUIDs, dates and decimals, out", ""},
		{"series_in", "2,000 named tuples with times, in", ""},
		{"forecast_out", "a forecast of seven dataclasses, out", ""},
		{"mail", "a mail, as `TypedDict`s, in", ""},
		{"spans_in", "500 spans, as `TypedDict`s with a union, in", ""},
		{"catalog", "200 products, as nested dataclasses, both ways", ""},
		{"services-mean", "**these twelve, on average**", ""},
		{"services-worst", "**these twelve, at worst**", ""},
	}
}

// shapeRows returns a row for each shape and each summary, for figures whose names have the form PART/SHAPE/COLUMN.
func shapeRows(part string) []row {
	rows := slices.Concat(ordinaryShapes(), serviceShapes(), []row{{"all-mean", "**all, on average**", ""}, {"all-worst", "**all, at worst**", ""}})
	for i := range rows {
		rows[i].name = part + "/" + rows[i].name
	}
	return rows
}

func shapeTables() []table {
	columns := []column{{"/from Go", "time from Go"}, {"/by HTTP", "time by HTTP"}, {"/32 connections", "rate of 32 connections"}}
	return []table{
		{"to FastAPI's", columns, shapeRows("shapes")},
		list(row{"shapes/one_model/to gRPC", "the time of one order from Go, to gRPC's with protobuf messages", ""}),
	}
}

func gapTable() table {
	return table{"time, to a plain call's from Go", systems("as chunks", "in batches", "to a host tool", "as jobs", "MCP", "Python client"), shapeRows("gaps")}
}

func largeTable() table {
	return table{"", []column{{"/embedded", "this version"}, {"/last release", "the last release"}}, []row{
		{"seconds/large: frame_in", "a frame of 100,000 rows, in", seconds},
		{"seconds/large: frame_out", "the same, out", seconds},
		{"seconds/large: models_in", "100,000 orders, in", seconds},
		{"peak-MiB/large: models_in", "… the worker's peak of memory", "MiB"},
		{"seconds/large: models_out", "100,000 orders, out", seconds},
		{"peak-MiB/large: models_out", "… the worker's peak of memory", "MiB"},
	}}
}
