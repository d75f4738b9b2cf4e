/** The commands of docs/distributed/cluster-services.md on load balancing. */
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { servicesPart } from './services-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...servicesPart('farm'),
  lacks: () =>
    missing('shim', 'packet', 'namespaces', 'ip') ||
    (findProgram(['curl']) === null ? 'there is no curl' : ''),
  lab: 'farm',
  data: [],
})
