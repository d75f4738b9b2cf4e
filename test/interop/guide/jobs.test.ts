/** The commands of docs/distributed/jobs.md. */
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { testPage } from './shell.ts'

testPage({
  path: 'docs/distributed/jobs.md',
  sections: ['Submit a job', 'Kill a node during a job', 'Share work among members'],
  lacks: () => missing('shim', 'namespaces', 'tun', 'ip'),
  lab: 'jobs',
  data: ['docs/examples/labs/jobs-data'],
})
