/** The errors with which a client gives up a server during the start of TLS. Each is the `cause` of a failed call. */
import { StackError } from '../../../stack/base/errors.ts'

/** The server did not agree to the probe of RFC 9289 §4.1. */
export class ServerWithoutTls extends StackError {}

/** The server's certificate is valid, but is not that of a node. */
export class ServerNotNode extends StackError {}
