/** The commands of the README that show their output. */
import { findProgram } from '../../src/host/privilege.ts'
import { missing } from '../../src/host/testing/requirements.ts'
import { testPage } from './guide-shell.ts'

testPage({
  path: 'README.md',
  sections: ['Trust'],
  lacks: () =>
    missing('shim', 'packet', 'namespaces', 'ip') ||
    (findProgram(['curl']) === null ? 'there is no curl' : ''),
  lab: 'trust',
  data: [],
})
