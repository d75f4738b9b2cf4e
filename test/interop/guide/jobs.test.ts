/** The commands of docs/distributed/cluster-services.md on jobs. */
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { servicesPart } from './services-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...servicesPart('jobs'),
  lacks: () => missing('shim', 'namespaces', 'tun', 'ip'),
  lab: 'jobs',
  data: ['docs/examples/labs/jobs-data'],
})
