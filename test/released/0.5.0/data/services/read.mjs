import { print, show } from '../../../0.3.0/data/commands.mjs'
import { client } from './site.mjs'
import { add } from './total.mjs'

print('the total', await client.call(add, 1))
await show('service list ./n1.sock')
process.exit()
