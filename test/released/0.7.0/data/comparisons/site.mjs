import { copyFileSync, writeFileSync } from 'node:fs'
import { putnext } from '../../../0.3.0/data/commands.mjs'

/** Compares a program that copies twice with one that copies once. Scripts stand in for commands with spaces. */
export async function compare(output) {
  copyFileSync(new URL('program.mjs', import.meta.url), 'program.mjs')
  for (const [name, copies] of Object.entries({ before: 2, after: 1 }))
    writeFileSync(name, `exec "$PROGRAM_NODE" program.mjs ${copies}\n`, { mode: 0o755 })
  process.env.PROGRAM_NODE = process.execPath
  await putnext(`copies --compare ./before ./after --rounds 1 --bytes 1000000 -o ${output}`)
}
