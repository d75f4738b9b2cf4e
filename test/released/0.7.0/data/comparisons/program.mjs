// Copies a megabyte as often as its argument says.
const bytes = Buffer.alloc(1_000_000)
for (let left = Number(process.argv[2]); left > 0; left--) Buffer.from(bytes)
