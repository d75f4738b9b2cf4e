/** The messages between the centre, its nodes and its operators. */
export type { CentrePlace } from './protocol/centre-types.ts'
export {
  type Assignment,
  type CentreLink,
  type Health,
  type Labels,
  type NodeFile,
  type RecentCrashes,
  type Release,
  type Report,
  SERVICES_MAX,
} from './protocol/messages.ts'
export { ANY_CENTRE, commandAction } from './protocol/signed-command.ts'
