// Package gengo writes the typed Go client of `snakepit gen go`. Its output depends only on the tools,
// so that a second run gives the same bytes. Whatever a worker says reaches the code in one of three
// ways, all in text.go: as an identifier, as a string literal or as a comment.
//
// # Methods
//
// A method takes a struct of arguments if its tool has parameters, and an iter.Seq2 if the tool has an Input.
// It returns only an error for None, and an iter.Seq2 for a tool that yields. For a batch tool it takes and
// returns what belongs to one call. Options given to New apply to all calls, and every call has
// snakepit.Complete.
//
// Names become exported identifiers: text.upper is TextUpper, user_id is UserID, and "A+" is APlus. A name that
// can't start with a capital gets an X before it. Names that would be equal each get a suffix, which doesn't
// depend on their order. A tool that several pools have with the same types gets one method; with other types
// each pool gets one, such as SmallEmbed and LargeEmbed.
//
// The knob result_aliases changes the keys of results, so generate from the configuration if it sets that knob.
//
// # Jobs
//
// With --jobs, the method Index gets three more. Index_Submit stores a job. By that job's id, Index_Result reads its
// result, and Index_Args its arguments, if the tool has any. No tool's name gives an identifier with an underscore. The
// result of a tool that yields is a slice of its chunks. A tool with an Input can't be a job.
//
// # Types
//
//   - int, float, str, bool and complex are int, float64, string, bool and complex128.
//   - bytes, bytearray and BytesIO are []byte. Path, URLs and other classes that travel as text are string.
//   - datetime and timedelta are time.Time and time.Duration. A naive time is read as UTC.
//   - date, time, NaiveDatetime, Decimal, UUID and File are Date, Clock, NaiveTime, Decimal, UUID and File of
//     proto/values.
//   - Sequences and sets are slices. tuple[int, int] is [2]int, and tuple[str, float] a struct with the fields
//     V0 and V1.
//   - dict[K, V] is map[K]V, or values.Map if Go can't compare a K. A plain dict is map[string]any.
//   - A class with fields is a struct. If its argument differs from its result, there are two: UserInput and
//     User. **kwargs and a model's extra="allow" are a map in the field Extra.
//   - Enums, flags and Literal are a named type with constants. A result with another value is an error, except
//     for flags.
//   - A union of classes that one text each tags is a struct with a pointer for each class. The client fills in
//     the tag. Any other union, Any, and a model with its own model_dump or model serializer are any.
//   - As results, data frames and series are values.Table, and images, memoryview and array.array are
//     values.Array. As arguments they are any. Sparse matrices are the struct SparseMatrix, and Arrow tables
//     values.Arrow.
//
// Only a struct's fields travel, not its name, so the command warns if a tool may take one class of a union for
// another. Tools in Go have only JSON Schemas, and what those leave open is any.
//
// With encoding/json, a struct has the JSON of the tool's HTTP route. Where a json tag can't say that, as for a union, a
// tuple or a timedelta, the struct has the methods MarshalJSON and UnmarshalJSON. Give such a struct a field's name
// in a struct of your own, since embedding would pass its methods on.
//
// A field of a struct that a tool takes is read from each key that the worker reads for it, by values.UnmarshalInput and in a job's record.
// UnmarshalInput refuses an unknown key unless the tool ignores it there, as a pydantic model does by default.
//
// # Optional values
//
// A field that is nil gets its default in Python. The defaults' values aren't copied into the client.
//
//   - "top: int = 5" and "top: int | None" are *int.
//   - "top: int | None = 5" is **int. Write new(new(3)), or new(*int) for None.
//   - "top: Any = 5" is any. Write new(any) for None.
//   - A list or a map that is empty by default is a plain slice or map.
//
// In a result, a field with a default is nil if the tool has returned a dict without that key.
//
// # Arrays
//
// NDArray[np.float32] and torch.FloatTensor are []float32. With a shape, as in Annotated[NDArray[np.float32],
// tuple[int, int]], an array is [][]float32. Without a dtype it's values.Array, or any for a batch's result. A
// result of another rank is an error that shows the hint to write.
//
// If a batch returns one array, its hint has the whole shape, and each call gets a row; for one number a call,
// write tuple[int]. A fixed size, as in tuple[int, Literal[384]], counts for CheckTools, for the check
// of results and for an empty argument. An argument may have other sizes.
package gengo
