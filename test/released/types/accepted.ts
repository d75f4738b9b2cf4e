/** The differences from released types that we accept, each with its reason. */

export interface AcceptedLosses {
  readonly reason: string
  /** The last release with the old types. Later releases are compared without this exception. */
  readonly until: string
  /** The beginnings of the sentences that the test prints. */
  readonly losses: readonly string[]
}

const INTERNAL_STATE =
  'Internal state, which a program reaches only through an undocumented member. No entry point exports these types.'
const INTERNAL_CALL = "An undocumented member that only Putnext calls, with Putnext's internal objects."
const REQUIRED_SINCE =
  'Later releases promise these to programs that read or implement the type, so they cannot become optional.'

export const ACCEPTED: readonly AcceptedLosses[] = [
  {
    until: '0.4.0',
    reason: INTERNAL_STATE,
    losses: ['Backends.unanswered'],
  },
  {
    until: '0.4.0',
    reason: INTERNAL_CALL,
    losses: ['InprocLab.shares', 'Socket.[Symbol.SECURE]', 'typeof ImpairLine.(new)(pool)'],
  },
  {
    until: '0.4.0',
    reason: 'GuestNetwork is exported only as a type, so no program can call its constructor.',
    losses: ['typeof GuestNetwork.(new)(root)'],
  },
  {
    until: '0.4.0',
    reason: REQUIRED_SINCE,
    losses: ['CongestionControl.ssthresh(cause)', 'CongestionControl~2.ssthresh(cause)'],
  },
  {
    until: '0.4.0',
    reason:
      "The type is generated from the store's protocol, and a server must answer the procedures that it has gained.",
    losses: ['StoreV1Service.'],
  },
  {
    until: '0.4.0',
    reason: 'The values of constants changed: descriptions were reworded, and a limit was raised.',
    losses: ['RECOVERY_CASES.', 'putnext/store: VALUE_BYTES'],
  },
  {
    until: '0.4.0',
    reason: "Users can write queues and congestion controls, so a name is no longer one of Putnext's own.",
    losses: [
      'ImpairSettings.queue may now be string',
      'ConnectionSettings.congestion may now be string',
      'TcpInfo.congestion may now be string',
    ],
  },
  {
    until: '0.3.0',
    reason: INTERNAL_STATE,
    losses: [
      'FilterTally.sets',
      'FilteredLink.isLoopback',
      'LinkControl.',
      'MailMemory.tracked',
      'SignedCode.prepare(allowsOlder)',
      'ServiceInfo.withoutSecrets',
    ],
  },
  {
    until: '0.3.0',
    reason:
      "The argument is the checked `services` of a node's configuration, which has a key for each new service.",
    losses: ['Network.startServices(services).'],
  },
  {
    until: '0.2.0',
    reason: INTERNAL_STATE,
    losses: ['VirtualService.tellSilent'],
  },
  {
    until: '0.2.0',
    reason:
      'Only a listener calls TcpConnection.accepted. Runtime and DriverInfo were the types of its parameters.',
    losses: ['typeof TcpConnection.accepted', 'Runtime.', 'DriverInfo.'],
  },
  {
    until: '0.2.0',
    reason:
      "They accept Node's own BindOptions, which has all fields of ours. The records lack the fields of Node's types.",
    losses: ['DatagramSocket.bind(options)', 'DatagramSocket.bindSync(options)'],
  },
  {
    until: '0.4.0',
    reason: "A lab's journal and topology describe more kinds of links and services.",
    losses: ['LabPiece~3.bridge', 'Piece~4.bridge', 'LabNode.services.[string] may now be string'],
  },
  { until: '0.1.0', reason: INTERNAL_CALL, losses: ['typeof Ip.(new)(options)'] },
  {
    until: '0.1.0',
    reason: REQUIRED_SINCE,
    losses: ['Part.readsLate', 'StreamSocket.destroySoon', 'StreamSocket.setNoDelay'],
  },
]
