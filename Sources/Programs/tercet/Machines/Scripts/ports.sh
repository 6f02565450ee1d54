#!/bin/sh
# Tries the connections between machines.

# Ends the listener of `listen`. Its process ID may have been reused since.
stop_listening() {
  pid=$(cat /run/tercet-port-check.pid 2>/dev/null) || pid=
  rm -f /run/tercet-port-check.pid
  while [ -n "$pid" ] && grep -qas '^tercet-port-check' "/proc/$pid/cmdline"; do
    kill "$pid" 2>/dev/null || true
    sleep 0.1
  done
}

# The arguments are an address, and ports such as `7445/udp`. It holds them for a minute, closes connections, and
# echoes datagrams.
listen() {
  stop_listening
  perl -MIO::Socket::IP -MIO::Select -e '
    $0 = "tercet-port-check";
    $| = 1;
    my ($address, $sockets) = (shift, IO::Select->new);
    for (@ARGV) {
      my ($port, $protocol) = split m{/};
      my @stream = $protocol eq "tcp" ? (Listen => 64, ReuseAddr => 1) : ();
      my $socket = IO::Socket::IP->new(LocalHost => $address, LocalPort => $port, Proto => $protocol, @stream);
      if (!$socket) { print "taken=$_\n" } else { $socket->blocking(0); $sockets->add($socket) }
    }
    if (my $child = fork) { open my $file, ">", "/run/tercet-port-check.pid" or die $!; print $file $child; exit }
    close $_ for STDIN, STDOUT, STDERR;
    alarm 60;
    while (1) {
      sleep 60 unless $sockets->count;
      for my $socket ($sockets->can_read) {
        if ($socket->socktype == Socket::SOCK_STREAM) {
          # Perl does not close a handle by itself that has taken the place of STDIN.
          if (my $client = $socket->accept) { close $client }
          next;
        }
        my $peer = recv $socket, my $text, 16, 0;
        send $socket, $text, 0, $peer if $text eq "tercet";
      }
    }' "$@"
}

# The arguments are an address and ports, as for `listen`.
probe() {
  perl -MIO::Socket::IP -MIO::Select -e '
    my $address = shift;
    for (@ARGV) {
      my ($port, $protocol) = split m{/};
      my $socket = IO::Socket::IP->new(PeerHost => $address, PeerPort => $port, Proto => $protocol, Timeout => 4);
      my $is_open = $socket && $protocol eq "tcp";
      for my $attempt (1 .. 3) {
        last if $is_open or not $socket;
        send $socket, "tercet", 0;
        $is_open = IO::Select->new($socket)->can_read(1) && defined recv $socket, my $text, 16, 0;
      }
      print "closed=$_\n" unless $is_open;
    }' "$@"
}
