/** The commands of docs/distributed/naming.md. */
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { testPage } from './shell.ts'

testPage({
  path: 'docs/distributed/naming.md',
  sections: ['Find a service by name', 'Move a service'],
  lacks: section => missing('shim', section === 'Move a service' ? 'packet' : 'tun', 'namespaces', 'ip'),
  lab: ['names', 'counter'],
  data: ['docs/examples/labs/names-data', 'docs/examples/labs/counter-data'],
})
