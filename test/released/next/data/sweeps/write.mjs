// The folder of a sweep with the hash of the build, and inputs.json.
import { copyFileSync, writeFileSync } from 'node:fs'
import { putnext } from '../../../0.3.0/data/commands.mjs'

for (const name of ['lab.yaml', 'lossy.mjs']) copyFileSync(new URL(name, import.meta.url), name)
writeFileSync('rule.mjs', 'export const EVERY = 4\n')
// Without it, the folders above this one would be inputs too.
writeFileSync('package.json', '{}\n')
await putnext('lab sweep lab.yaml --set delay=10ms,20ms --seeds 1 --jobs 1 -o old')
