// This target only defines symbols for the linker, but SwiftPM needs a header.
