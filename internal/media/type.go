package media

import (
	"net/http"
	"path"
	"strings"
	"unicode"
)

// UnknownType is the type of a file that has no other, and of every file that a browser would run.
const UnknownType = "application/octet-stream"

// TypeOf returns a file's type, without parameters. The name may be empty. The first bytes decide for
// pictures and PDF, since the providers of models refuse a JPEG that is labelled as PNG. For other
// files the name's suffix decides, and then the first bytes.
func TypeOf(name string, content []byte) string {
	named, sniffed := bySuffix[strings.ToLower(path.Ext(name))], sniff(content)
	switch sniffed {
	case "image/png", "image/jpeg", "image/gif", "image/webp", "application/pdf":
		return sniffed
	}
	if named != "" {
		return named
	}
	return sniffed
}

// BaseName returns a file's name without folders and control characters, in at most 255 bytes. It returns
// "" if nothing but dots is left.
func BaseName(name string) string {
	const most = 255
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	name = strings.Map(func(c rune) rune {
		if unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c) {
			return '_'
		}
		return c
	}, name)
	if strings.Trim(name, ". ") == "" {
		return ""
	}
	return strings.ToValidUTF8(name[max(len(name)-most, 0):], "") // the suffix stays
}

func sniff(content []byte) string {
	switch found := http.DetectContentType(content); {
	case strings.HasPrefix(found, "text/"):
		return UnknownType
	case found == "audio/wave":
		return "audio/wav"
	default:
		return found
	}
}

// bySuffix is our own table, because that of package mime depends on the machine's files. It must
// never have a type that a browser runs, such as those of HTML, SVG, XML, JavaScript and CSS.
var bySuffix = map[string]string{ //nolint:gochecknoglobals // a constant
	".wasm": UnknownType,

	".csv": "text/csv", ".tsv": "text/tab-separated-values", ".txt": "text/plain", ".log": "text/plain", ".py": "text/plain",
	".md": "text/markdown", ".ics": "text/calendar", ".vcf": "text/vcard", ".vtt": "text/vtt", ".srt": "application/x-subrip",

	".json": "application/json", ".jsonl": "application/jsonl", ".ndjson": "application/x-ndjson", ".geojson": "application/geo+json",
	".yaml": "application/yaml", ".yml": "application/yaml", ".toml": "application/toml", ".sql": "application/sql",
	".parquet": "application/vnd.apache.parquet", ".arrow": "application/vnd.apache.arrow.file", ".sqlite": "application/vnd.sqlite3",

	".pdf": "application/pdf", ".rtf": "application/rtf", ".epub": "application/epub+zip",
	".doc": "application/msword", ".xls": "application/vnd.ms-excel", ".ppt": "application/vnd.ms-powerpoint",
	".docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	".pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".odt":  "application/vnd.oasis.opendocument.text",
	".ods":  "application/vnd.oasis.opendocument.spreadsheet",
	".odp":  "application/vnd.oasis.opendocument.presentation",

	".zip": "application/zip", ".gz": "application/gzip", ".tgz": "application/gzip", ".tar": "application/x-tar",
	".bz2": "application/x-bzip2", ".xz": "application/x-xz", ".zst": "application/zstd", ".7z": "application/x-7z-compressed",

	".png": "image/png", ".jpg": "image/jpeg", ".jpeg": "image/jpeg", ".gif": "image/gif", ".webp": "image/webp",
	".bmp": "image/bmp", ".tif": "image/tiff", ".tiff": "image/tiff", ".avif": "image/avif", ".heic": "image/heic",

	".wav": "audio/wav", ".mp3": "audio/mpeg", ".ogg": "audio/ogg", ".opus": "audio/ogg", ".flac": "audio/flac",
	".m4a": "audio/mp4", ".aac": "audio/aac", ".mp4": "video/mp4", ".webm": "video/webm", ".mov": "video/quicktime",

	".glb": "model/gltf-binary", ".stl": "model/stl",
}
