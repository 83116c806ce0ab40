// Package recordgen writes the Walk methods of a package's records, so that a record is its struct and nothing else.
// It runs from its own test, so that "go install ./..." does not install it. To give a new package its methods, create
// an empty walk_gen.go there and run "go generate ./gateway/internal/support/...".
//
// A record is a struct in a file named command*.go or record*.go that has no Walk method of its own. Its fields are
// encoded in the order in which they are declared, so a new field goes to the end of the struct. The tag
// `record:"-"` leaves a field out. The tag `record:"rare"` writes a trailing field only if it or a later one has a
// value: the bytes of records that were stored before the field existed stay the same. The tag `record:"most=N"` leaves
// out what a list has beyond N items: for lists that come from another region, since one above the codec's bound could
// not be read again.
//
// The structs of the domain that a record has are encoded in the same way, flat among its fields, unless the package
// has a function that walks over them: walkHold for hold.Hold. A new field of such a struct would stand in the
// middle of old records: then the record gets a Walk method by hand, which puts the field at the end.
package recordgen

//go:generate go test . -count=1 -run ^TestGeneratedIsCurrent$ -rewrite

// Output is the name of the generated file in each package that has records.
const Output = "walk_gen.go"
