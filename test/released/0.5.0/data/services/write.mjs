// A service whose node stops gracefully while a client has a session, so that its state and that session are saved.
import { client, node } from './site.mjs'
import { add } from './total.mjs'

for (const number of [40, 2]) await client.call(add, number)
await node.close()
process.exit()
