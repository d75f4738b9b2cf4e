/** The commands of docs/distributed/cluster-services.md on names and movable services. */
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { servicesPart } from './services-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...servicesPart('naming'),
  lacks: section => missing('shim', section === 'Move a service' ? 'packet' : 'tun', 'namespaces', 'ip'),
  lab: ['names', 'counter'],
  data: ['docs/examples/labs/names-data', 'docs/examples/labs/counter-data'],
})
