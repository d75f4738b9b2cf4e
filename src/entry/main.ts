#!/usr/bin/env node
/**
 * The `putnext` command. It checks the runtime before any import, because an older Node would print a stack trace.
 * Bun and Deno report a version of Node, but the commands need the native addon and start programs with Node's options.
 */

const OLDEST = 26
const { bun, deno } = process.versions

if (bun || deno) {
  process.stderr.write(
    `putnext does not work under ${bun ? 'Bun' : 'Deno'}; run it with Node.js ${OLDEST} or later\n`,
  )
  process.exitCode = 1
} else if (Number.parseInt(process.versions.node, 10) >= OLDEST) {
  const { start } = await import('./start/start.ts')
  await start('cli/run-process.js') // Built from run-process.ts.
} else {
  process.stderr.write(
    `putnext needs Node.js ${OLDEST} or later, and this is ${process.versions.node}; install a newer one from nodejs.org\n`,
  )
  process.exitCode = 1
}

export {}
