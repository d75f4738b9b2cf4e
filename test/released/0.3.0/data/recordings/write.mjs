// A recording, plain and gzipped. It has no read.mjs: recordings.test.ts opens it.
import { copyFileSync } from 'node:fs'
import { putnext } from '../commands.mjs'

copyFileSync(new URL('lab.yaml', import.meta.url), 'lab.yaml')
for (const file of ['lab.jsonl', 'lab.jsonl.gz'])
  await putnext(`lab record lab.yaml --seconds 0.2 -o ${file}`)
