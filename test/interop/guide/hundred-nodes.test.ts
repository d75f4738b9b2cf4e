/** The commands of docs/operation/centre.md. */
import { fleetPart } from './fleet-page.ts'
import { testPage } from './shell.ts'

testPage({
  ...fleetPart('tour'),
  lacks: () => '',
  lab: [],
  data: [],
})
