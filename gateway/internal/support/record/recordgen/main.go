// Command recordgen writes the Walk methods of a package's records, so that a record is its struct and nothing else.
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
package main

import (
	"flag"
	"fmt"
	"os"
)

// output is the generated file, in each package that has records.
const output = "walk_gen.go"

func main() {
	flag.Parse()
	for _, dir := range flag.Args() {
		text, err := generate(dir)
		if err == nil {
			err = os.WriteFile(dir+"/"+output, text, 0o644) //nolint:gosec // a source file is for everybody to read
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "recordgen:", err)
			os.Exit(1)
		}
	}
}
