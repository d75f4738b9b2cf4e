/** Calls and replies as they travel, for code that reads or answers them itself. */
export { AUTH_SHORT, AUTH_SYS, type OpaqueAuth, sysAuth } from './auth.ts'
export {
  CallHeader,
  ReplyHeader,
  readCall,
  readReply,
  writeAccepted,
  writeAuthError,
  writeRefusal,
} from './message.ts'
export { readSessionHandle } from './session-wire.ts'
export {
  AUTH_BADCRED,
  AUTH_ERROR,
  AUTH_REJECTEDCRED,
  AUTH_TOOWEAK,
  MSG_ACCEPTED,
  MSG_DENIED,
  PROC_UNAVAIL,
  PROG_UNAVAIL,
  SUCCESS,
  SYSTEM_ERR,
} from './status.ts'
export { RpcStatusError } from './status-error.ts'
export { AUTH_TLS, STARTTLS } from './tls-probe.ts'
