// Keys, signatures of a module in two versions, and the versions that a node has kept.
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import { newModule, putnext, runNode } from '../commands.mjs'

await putnext('module keygen --key release.key --no-password')
await newModule('hop')
writeFileSync('hop/note.mjs', "export const note = 'signed with the module'\n")
writeFileSync('hop/hop.mjs', `import './note.mjs'\n${readFileSync('hop/hop.mjs', 'utf8')}`)
cpSync('hop', 'old', { recursive: true })
appendFileSync('old/hop.mjs', '// the old one\n')
await putnext('module sign hop/hop.mjs --key release.key --version 1.1.0')
await putnext('module sign old/hop.mjs --key release.key --version 1.0.0 --legacy')

const nodeFile = folder =>
  `{ version: 1, name: guarded, modules: { trusted: [release.pub], files: [${folder}/hop.mjs] } }\n`
writeFileSync('new.yaml', nodeFile('hop'))
writeFileSync('old.yaml', nodeFile('old'))
const stop = await runNode('new.yaml')
await stop()
