import assert from 'node:assert'
import { READING, setClock } from '../../../0.3.0/data/clock.mjs'
import { print, putnext, textOf } from '../../../0.3.0/data/commands.mjs'
import { AHEAD, start } from './site.mjs'

/** The identifier of the extension with a list's number, in DER (RFC 5280 §5.2.3). */
const CRL_NUMBER = Buffer.from('0603551d14', 'hex')

setClock(READING)
await start({})
const list = await putnext('ca list --all --node ./hub.sock')
assert.ok(list.unconfirmed.some(({ name, sendsReceipts }) => name === 'web1' && sendsReceipts))
// The CA's own node confirms the list while this script runs.
print('ca list', { ...list, unconfirmed: list.unconfirmed.filter(({ name }) => name !== 'hub') }, 'nowMs')

const pem = await textOf('curl ./hub.sock https://127.0.0.1:17443/crl.pem --trust')
const der = Buffer.from(pem.split('-----')[2], 'base64')
// An octet string follows, which holds the integer.
const lengthAt = der.indexOf(CRL_NUMBER) + CRL_NUMBER.length + 3
assert.ok(
  der.readUIntBE(lengthAt + 1, der[lengthAt]) > Date.parse(AHEAD),
  'the number of the lists went back',
)
process.exit()
