// Lists of rules for "putnext exec": a new one, and a user's own that was added to. formats.test.ts opens them.
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { textOf } from '../../../0.3.0/data/commands.mjs'

const beside = name => fileURLToPath(new URL(name, import.meta.url))
const program = `--connect ${beside('mock.mjs')} -- ${process.execPath} ${beside('client.mjs')}`

writeFileSync(
  'own.txt',
  '# Ours\r\n*.example.org:443  # mirrors\r\n10.1.0.0/16:5000-5009/udp\r\nshop.example:80',
)
await textOf(`exec --list ${program}`)
await textOf(`exec --list --list-file own.txt ${program}`)
