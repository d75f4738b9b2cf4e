// Plays one experiment in ns-3, and prints its results as JSON.
//
// ns-3 is set to Putnext's defaults: segments of 1,448 bytes, delayed ACKs after 40 ms, a retransmission timeout at
// least 200 ms above the smoothed round trip, a SYN timeout of 1 s, socket buffers that are never the limit, one queue
// that holds all waiting packets, and a quantum of 1,514 bytes for FQ-CoDel. These differences remain:
// - Putnext detects losses with RACK and tail loss probes, as Linux does. ns-3 counts duplicate ACKs.
// - Putnext and Linux acknowledge each of a connection's first segments at once. ns-3 does so only for the first.
// - Putnext leaves slow start with HyStart++. ns-3 and Linux use the older HyStart.
// - A link's rate counts IP packets in Putnext's simulation, 2 bytes more for each in ns-3, and 14 more on Linux.
//
// The argument is ns-3's type of congestion control. The standard input has one order on each line. Times are in µs,
// and rates in bit/s.
//
//   period BEGIN END                         the measured period; the run ends with it, or with its last flow
//   link A B                                 a link without a delay or a rate
//   bottleneck A B DELAY RATE LIMIT QUEUE    the direction from A to B is measured
//   rate AT RATE                             changes the bottleneck's rate
//   tcp A B AT BYTES                         a flow; with 0 bytes it sends until the end
//   probe A B AT GAP BYTES                   evenly spaced datagrams

#include <ns3/core-module.h>
#include <ns3/internet-module.h>
#include <ns3/network-module.h>
#include <ns3/point-to-point-module.h>
#include <ns3/traffic-control-module.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <iostream>
#include <map>
#include <numeric>

using namespace ns3;

namespace {

constexpr uint16_t PORT = 5001;
constexpr uint64_t WRITE_BYTES = 65536;
/** Stands for no rate: a packet takes 12 ns. */
constexpr uint64_t UNLIMITED = 1'000'000'000'000;

struct Flow {
  Time start;
  uint64_t bytes;
  uint64_t written = 0;
  uint64_t received = 0;
  Time completion;
};

Time periodBegin;
std::map<std::string, Ptr<Node>> nodes;
Ipv4AddressHelper subnets;
NetDeviceContainer bottleneck;
std::deque<Flow> flows;
std::map<std::pair<Ipv4Address, uint16_t>, Flow*> flowsBySource;
std::map<Ptr<Node>, Ptr<Socket>> listeners;
size_t finished = 0;
uint64_t drops = 0;
Time lastSojourn;
std::vector<double> queueDelaysMs, probeDelaysMs;

bool isMeasured() { return Simulator::Now() >= periodBegin; }
double inMs(Time time) { return time.GetSeconds() * 1000; }
Ipv4Address addressOf(Ptr<Node> host) { return host->GetObject<Ipv4>()->GetAddress(1, 0).GetLocal(); }

template <typename T> T read() {
  T value;
  NS_ABORT_MSG_UNLESS(std::cin >> value, "an order is incomplete");
  return value;
}

Time readTime() { return MicroSeconds(read<uint64_t>()); }

Ptr<Node> readNode() {
  Ptr<Node>& node = nodes[read<std::string>()];
  if (!node) {
    node = CreateObject<Node>();
    InternetStackHelper stack;
    stack.SetIpv6StackInstall(false);
    stack.Install(node);
  }
  return node;
}

void configureTcp(const std::string& congestion) {
  Config::SetDefault("ns3::TcpL4Protocol::SocketType", StringValue(congestion));
  Config::SetDefault("ns3::TcpL4Protocol::RecoveryType", StringValue("ns3::TcpPrrRecovery"));
  Config::SetDefault("ns3::TcpSocket::SegmentSize", UintegerValue(1448));
  Config::SetDefault("ns3::TcpSocket::InitialCwnd", UintegerValue(10));
  Config::SetDefault("ns3::TcpSocket::SndBufSize", UintegerValue(4 << 20));
  Config::SetDefault("ns3::TcpSocket::RcvBufSize", UintegerValue(4 << 20));
  Config::SetDefault("ns3::TcpSocket::DelAckCount", UintegerValue(2));
  Config::SetDefault("ns3::TcpSocket::DelAckTimeout", StringValue("40ms"));
  Config::SetDefault("ns3::TcpSocket::ConnTimeout", StringValue("1s"));
  Config::SetDefault("ns3::TcpSocket::DataRetries", UintegerValue(15));
  Config::SetDefault("ns3::TcpSocketBase::Sack", BooleanValue(true));
  Config::SetDefault("ns3::TcpSocketBase::Timestamp", BooleanValue(true));
  Config::SetDefault("ns3::TcpSocketBase::MaxSegLifetime", DoubleValue(30));
  // The timeout is SRTT + max(granularity, 4 RTTVAR), so these two keep it 200 ms above SRTT, as in Linux and Putnext.
  Config::SetDefault("ns3::TcpSocketBase::MinRto", StringValue("200ms"));
  Config::SetDefault("ns3::TcpSocketBase::ClockGranularity", StringValue("200ms"));
}

NetDeviceContainer readLink() {
  Ptr<Node> a = readNode(), b = readNode();
  PointToPointHelper link;
  link.SetDeviceAttribute("DataRate", DataRateValue(UNLIMITED));
  link.SetQueue("ns3::DropTailQueue", "MaxSize", StringValue("100000p"));
  // Without flow control, a device also gets no default queue disc, which would be FQ-CoDel.
  link.DisableFlowControl();
  NetDeviceContainer ends = link.Install(a, b);
  subnets.Assign(ends);
  subnets.NewNetwork();
  return ends;
}

void setRate(uint64_t rate) {
  for (uint32_t end : {0, 1}) bottleneck.Get(end)->SetAttribute("DataRate", DataRateValue(rate));
}

void onSojourn(Time time) { lastSojourn = time; }
void onDrop(Ptr<const QueueDiscItem>) { drops += isMeasured(); }

void onSendBegin(Ptr<NetDeviceQueue> gate, Ptr<const Packet>) {
  gate->Stop();
  // Counted here, because a packet that CoDel drops has a sojourn time too.
  if (isMeasured()) queueDelaysMs.push_back(inMs(lastSojourn));
}

void onSendEnd(Ptr<NetDeviceQueue> gate, Ptr<const Packet>) { Simulator::ScheduleNow(&NetDeviceQueue::Wake, gate); }

/** The device takes a packet only while it is idle. Its own queue would add to the limit, and delay the probes. */
void readBottleneck() {
  bottleneck = readLink();
  bottleneck.Get(0)->GetChannel()->SetAttribute("Delay", TimeValue(readTime()));
  setRate(read<uint64_t>());
  const QueueSizeValue limit(QueueSize(PACKETS, read<uint32_t>()));
  const std::string kind = read<std::string>();
  NS_ABORT_MSG_UNLESS(kind == "droptail" || kind == "fq_codel", "unknown queue " << kind);
  Ptr<NetDevice> device = bottleneck.Get(0);
  auto gates = CreateObject<NetDeviceQueueInterface>();
  device->AggregateObject(gates);
  device->TraceConnectWithoutContext("PhyTxBegin", MakeBoundCallback(onSendBegin, gates->GetTxQueue(0)));
  device->TraceConnectWithoutContext("PhyTxEnd", MakeBoundCallback(onSendEnd, gates->GetTxQueue(0)));
  TrafficControlHelper control;
  control.SetRootQueueDisc(kind == "droptail" ? "ns3::FifoQueueDisc" : "ns3::FqCoDelQueueDisc", "MaxSize", limit);
  Ptr<QueueDisc> queue = control.Install(device).Get(0);
  if (auto fair = DynamicCast<FqCoDelQueueDisc>(queue)) fair->SetQuantum(1514);
  queue->TraceConnectWithoutContext("SojournTime", MakeCallback(onSojourn));
  queue->TraceConnectWithoutContext("Drop", MakeCallback(onDrop));
}

void onData(Flow* flow, Ptr<Socket> socket) {
  for (Ptr<Packet> data; (data = socket->Recv()) && data->GetSize() > 0;) {
    if (isMeasured()) flow->received += data->GetSize();
    if (flow->bytes == 0 || flow->received < flow->bytes) continue;
    flow->completion = Simulator::Now() - flow->start;
    if (++finished == flows.size()) Simulator::Stop();
  }
}

void onPeerClose(Ptr<Socket> socket) { socket->Close(); }

void onAccept(Ptr<Socket> socket, const Address& from) {
  const auto source = InetSocketAddress::ConvertFrom(from);
  socket->SetRecvCallback(MakeBoundCallback(onData, flowsBySource.at({source.GetIpv4(), source.GetPort()})));
  socket->SetCloseCallbacks(MakeCallback(onPeerClose), MakeNullCallback<void, Ptr<Socket>>());
}

void onRoom(Flow* flow, Ptr<Socket> socket, uint32_t) {
  while (flow->bytes == 0 || flow->written < flow->bytes) {
    const uint32_t bytes = flow->bytes == 0 ? WRITE_BYTES : std::min(WRITE_BYTES, flow->bytes - flow->written);
    if (socket->GetTxAvailable() < bytes) return;
    NS_ABORT_MSG_IF(socket->Send(Create<Packet>(bytes)) < 0, "a write failed");
    flow->written += bytes;
    if (flow->written == flow->bytes) socket->Close();
  }
}

void startFlow(Flow* flow, Ptr<Node> from, Ptr<Node> to) {
  Ptr<Socket> socket = Socket::CreateSocket(from, TcpSocketFactory::GetTypeId());
  socket->Bind();
  Address name;
  socket->GetSockName(name);
  flowsBySource[{addressOf(from), InetSocketAddress::ConvertFrom(name).GetPort()}] = flow;
  socket->SetSendCallback(MakeBoundCallback(onRoom, flow));
  socket->Connect(InetSocketAddress(addressOf(to), PORT));
}

void readFlow() {
  Ptr<Node> from = readNode(), to = readNode();
  flows.push_back({readTime(), read<uint64_t>()});
  Simulator::Schedule(flows.back().start, startFlow, &flows.back(), from, to);
  Ptr<Socket>& listener = listeners[to];
  if (listener) return;
  listener = Socket::CreateSocket(to, TcpSocketFactory::GetTypeId());
  listener->Bind(InetSocketAddress(Ipv4Address::GetAny(), PORT));
  listener->Listen();
  listener->SetAcceptCallback(MakeNullCallback<bool, Ptr<Socket>, const Address&>(), MakeCallback(onAccept));
}

void sendProbe(Ptr<Socket> socket, Ptr<Node> to, Time gap, uint32_t bytes) {
  std::vector<double> payload(bytes / sizeof(double) + 1, inMs(Simulator::Now()));
  socket->SendTo(reinterpret_cast<uint8_t*>(payload.data()), bytes, 0, InetSocketAddress(addressOf(to), PORT));
  Simulator::Schedule(gap, sendProbe, socket, to, gap, bytes);
}

void onProbe(Ptr<Socket> socket) {
  double sentMs;
  socket->Recv()->CopyData(reinterpret_cast<uint8_t*>(&sentMs), sizeof sentMs);
  if (sentMs >= inMs(periodBegin)) probeDelaysMs.push_back(inMs(Simulator::Now()) - sentMs);
}

void readProbe() {
  Ptr<Node> from = readNode(), to = readNode();
  const Time start = readTime(), gap = readTime();
  Ptr<Socket> source = Socket::CreateSocket(from, UdpSocketFactory::GetTypeId());
  Simulator::Schedule(start, sendProbe, source, to, gap, read<uint32_t>());
  Ptr<Socket> sink = Socket::CreateSocket(to, UdpSocketFactory::GetTypeId());
  sink->Bind(InetSocketAddress(Ipv4Address::GetAny(), PORT));
  sink->SetRecvCallback(MakeCallback(onProbe));
}

void readOrders() {
  for (std::string order; std::cin >> order;) {
    if (order == "link") readLink();
    else if (order == "bottleneck") readBottleneck();
    else if (order == "tcp") readFlow();
    else if (order == "probe") readProbe();
    else if (order == "period") {
      periodBegin = readTime();
      Simulator::Stop(readTime());
    } else if (order == "rate") {
      const Time at = readTime();
      Simulator::Schedule(at, setRate, read<uint64_t>());
    } else NS_ABORT_MSG("unknown order " << order);
  }
}

/** Percentiles are by the nearest rank, as in Putnext. */
void printTimes(const char* name, std::vector<double>& times) {
  std::cout << '"' << name << "\":";
  if (times.empty()) return void(std::cout << "null,");
  std::sort(times.begin(), times.end());
  std::cout << "{\"meanMs\":" << std::accumulate(times.begin(), times.end(), 0.0) / times.size();
  for (size_t percent : {50, 99})
    std::cout << ",\"p" << percent << "Ms\":" << times[(times.size() * percent + 99) / 100 - 1];
  std::cout << ",\"maxMs\":" << times.back() << "},";
}

void printResults() {
  std::vector<double> completionsMs;
  double sum = 0, squares = 0;
  for (const Flow& flow : flows) {
    sum += flow.received;
    squares += std::pow(flow.received, 2);
    if (flow.bytes == 0) continue;
    NS_ABORT_MSG_IF(flow.completion.IsZero(), "the flow that began at " << flow.start.As(Time::S) << " is unfinished");
    completionsMs.push_back(inMs(flow.completion));
  }
  std::cout << '{';
  printTimes("completion", completionsMs);
  printTimes("queueDelay", queueDelaysMs);
  printTimes("probeDelay", probeDelaysMs);
  std::cout << "\"bitsPerSecond\":" << 8 * sum / (Simulator::Now() - periodBegin).GetSeconds()
            << ",\"jainIndex\":" << sum * sum / (flows.size() * squares) << ",\"packets\":" << queueDelaysMs.size()
            << ",\"drops\":" << drops << "}\n";
}

}  // namespace

int main(int count, char** words) {
  NS_ABORT_MSG_UNLESS(count == 2, "usage: play CONGESTION <ORDERS");
  configureTcp(words[1]);
  subnets.SetBase("10.0.0.0", "255.255.255.252");
  readOrders();
  Ipv4GlobalRoutingHelper::PopulateRoutingTables();
  Simulator::Run();
  printResults();
  std::cout.flush();
  // Tearing the simulation down would only add to ns-3's CPU time.
  std::_Exit(0);
}
