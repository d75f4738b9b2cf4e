import { readFileSync } from 'node:fs'
import { open } from './site.mjs'

const { files, conflicts } = await open()
await files.synced()
const show = (name, path) => console.log(`${name}: ${readFileSync(`exported/${path}`, 'hex')}`)
for (const path of ['notes', 'café', 'empty', 'shared']) show(path, path)
for (const { path, copy } of conflicts) show(`the conflicting version of ${path}`, copy)
console.log(`waiting: ${files.waiting.length}`)
process.exit()
