# Loaded before one of PostgreSQL's tests, this makes its servers Datapunk nodes. Only how a server is made, started and stopped
# differs: the statements, the waiting and the assertions are PostgreSQL's.
package Node;

use strict;
use warnings;
use parent 'PostgreSQL::Test::Cluster';
use POSIX qw(WNOHANG _exit);
use Time::HiRes qw(sleep);

$ENV{PGUSER} = 'postgres';
$SIG{TERM} = $SIG{INT} = sub { die "out of time, or interrupted\n" };    # so that the servers are stopped
$SIG{__DIE__} = sub { print "\nstopped: ", $_[0] =~ tr/\n/ /r, "\n" if defined $^S && !$^S };    # for play.pl

my $port = 5700;    # only names a socket in the test's own directory
{
	no warnings 'redefine';
	my $new = \&PostgreSQL::Test::Cluster::new;
	*PostgreSQL::Test::Cluster::new = sub {
		my ($class, $name, %options) = @_;
		$class = __PACKAGE__ unless $ENV{POSTGRES} && $name =~ /$ENV{POSTGRES}/;
		return $new->($class, $name, %options, port => $port++);
	};
	my $init = \&PostgreSQL::Test::Cluster::init;
	*PostgreSQL::Test::Cluster::init = sub {
		my ($self, %options) = @_;
		return $init->($self, %options, extra => [ qw(-U postgres --locale=C --encoding=UTF8), @{ $options{extra} // [] } ]);
	};
}

sub init {
	my ($self, %options) = @_;
	/^--(locale=C|encoding=UTF8)$/ or die "a node cannot be made with $_\n" for @{ $options{extra} // [] };
	mkdir $self->data_dir, 0700 or die "mkdir: $!";
	my %settings = (
		port                        => $self->port,
		unix_socket_directories     => $self->host,
		listen_addresses            => '',
		log_statement               => 'all',
		log_replication_commands    => 'on',
		wal_retrieve_retry_interval => '500ms',
		'datapunk.memory'           => '1GB',
		$options{allows_streaming} ? () : (wal_level => 'minimal', max_wal_senders => 0));
	$self->append_conf('postgresql.conf', "$_ = '$settings{$_}'") for sort keys %settings;
}

sub start {
	my ($self) = @_;
	die $self->name . " runs already\n" if $self->{_pid};
	my $pid = fork // die "fork: $!";
	if (!$pid) {
		delete $ENV{PGAPPNAME};    # it would name the connections of subscriptions
		open(STDERR, '>>', $self->logfile) and exec 'datapunk', 'start', '--data', $self->data_dir;
		_exit(1);
	}
	$self->{_pid} = $pid;
	while (system 'pg_isready', '-q', '-d', $self->connstr) {
		sleep 0.05;
		next unless waitpid $pid, WNOHANG;
		delete $self->{_pid};
		die $self->name . " did not start\n";
	}
	return 1;
}

# A node that has ended by itself, or does not stop cleanly, fails the test.
sub stop {
	my ($self, $mode) = @_;
	my $pid = $self->{_pid} or return 1;
	my ($signal, $status) = ($mode // '') eq 'immediate' ? ('KILL', 9) : ('TERM', 0);
	kill $signal, $pid;
	waitpid $pid, 0;
	delete $self->{_pid};
	Test::More::fail($self->name . " ended with status $?") if $? != $status;
	return 1;
}

sub restart { $_[0]->stop; $_[0]->start }

sub reload { kill 'HUP', $_[0]->{_pid} }

# Some tests do not look whether what they waited for has come.
sub poll_query_until { shift->SUPER::poll_query_until(@_) or die "waited in vain for: $_[1]\n" }

1;
