/** The commands of docs/distributed/cluster-services.md on NFS. */
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing } from '../../../src/stack/host/testing/requirements.ts'
import { servicesPart } from './services-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...servicesPart('files'),
  lacks: () =>
    missing('shim', 'namespaces', 'tun', 'ip') ||
    (findProgram(['nfs-cp']) === null ? 'there is no nfs-cp' : ''),
  lab: ['files', 'file-servers'],
  data: [],
  namingTmp: ['docs/examples/labs/files.yaml', 'docs/examples/labs/file-servers.yaml'],
})
