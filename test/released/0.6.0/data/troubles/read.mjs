import assert from 'node:assert'
import { print } from '../../../0.3.0/data/commands.mjs'
import { members, start } from './site.mjs'

await start({})
const [{ name, troubles }] = await members()
assert.match(troubles[0], /takes no jobs/)
print(`the troubles of ${name}`, troubles)
process.exit()
