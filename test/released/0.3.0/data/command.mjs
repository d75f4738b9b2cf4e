// The command, with the moved calendar. Given by NODE_OPTIONS, that would keep it from using the cache of its code.
import './clock.mjs'

await import(new URL('dist/cli/main.js', import.meta.resolve('putnext/package.json')))
