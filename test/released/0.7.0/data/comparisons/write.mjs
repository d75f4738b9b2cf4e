// The document of `copies --compare`, which users' scripts read.
import { readFileSync, writeFileSync } from 'node:fs'
import { compare } from './site.mjs'

await compare('old.json')
const text = readFileSync('old.json', 'utf8')
writeFileSync('old.json', text.replaceAll(process.execPath, 'node').replaceAll(process.cwd(), '.'))
