/** New settings for a connection that is open. */

import type { ConnectionSettings } from '../../transport/settings.ts'
import { CLOSED, isSynchronized } from '../../transport/states.ts'
import { changeControl } from './congestion/controller.ts'
import { armKeepAlive, updateSendMss } from './open/start.ts'
import { withinUserTimeout } from './recover/user-timeout.ts'
import { uncorkOnce } from './send/cork.ts'
import type { TcpTransport } from './stream/transport.ts'
import { clearTimer, setTimer } from './tables/deadlines.ts'
import { T_KEEP, T_LOSS, T_PERSIST, T_RETRANSMIT, type Tcb } from './tcb.ts'
import type { Tcp } from './tcp.ts'

/** Changes settings of a live connection. @throws StackError `ERR_BAD_ARGUMENT`, leaving the settings unchanged */
export function changeSettings(transport: TcpTransport, tcb: Tcb, given: unknown): void {
  const before = tcb.settings
  const settings = transport.readSettings(given, before)
  tcb.settings = settings
  if (tcb.state === CLOSED) return
  const { tcp } = transport
  transport.updateClock()
  // tcp(7): setting TCP_NODELAY flushes pending output, even if it was already set.
  if ((given as Partial<ConnectionSettings>).noDelay === true) uncorkOnce(tcp, tcb)
  if (settings === before) return
  if (settings.congestion !== before.congestion) changeControl(tcp, tcb)
  if (settings.receiveBytes !== 0) tcb.rcvBuf = settings.receiveBytes
  if (settings.sendBytes !== 0) tcb.sndBuf = settings.sendBytes
  // A blocked writer may have room now.
  if (settings.sendBytes !== before.sendBytes) transport.writable(tcb)
  if (isSynchronized(tcb.state)) {
    if (settings.maxSegment !== before.maxSegment) updateSendMss(tcp, tcb)
    if (settings.keepAlive) armKeepAlive(tcp, tcb)
    else clearTimer(tcb, T_KEEP)
  }
  if (settings.userTimeoutMs !== before.userTimeoutMs) userTimeoutChanged(tcp, tcb)
  // Data that the old settings held back may leave.
  tcp.schedule(tcb)
}

/** Shortens a running timer that would outlast the new user timeout. */
function userTimeoutChanged(tcp: Tcp, tcb: Tcb): void {
  const bit = tcb.timers & (T_RETRANSMIT | T_LOSS | T_PERSIST)
  if (bit === 0) return
  setTimer(tcp, tcb, bit, (tcp.nowMs + withinUserTimeout(tcp, tcb, (tcb.retransmitAt - tcp.nowMs) | 0)) | 0)
}
