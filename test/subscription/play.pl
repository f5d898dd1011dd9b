# Runs the files of t, counts their assertions, and holds their failures against known.tsv. ../subscription-tests.sh starts it.
use strict;
use warnings;
use List::Util qw(any first);
use TAP::Parser;

$| = 1;

sub lines {
	open my $file, '<', $_[0] or return;
	chomp(my @lines = <$file>);
	return @lines;
}

# play gives how many assertions of a file passed, how many were made, and its failures.
sub play {
	my ($name) = @_;
	my $tap = TAP::Parser->new({ merge => 1, exec => [ qw(timeout -k 30), $ENV{LIMIT} || 300, $^X, '-MNode', "t/$name.pl" ] });
	my ($passed, @failures) = (0);
	while (my $line = $tap->next) {
		next unless $line->is_test;
		if ($line->is_actual_ok && !$line->has_skip) { $passed++ }
		else                                         { push @failures, $line->as_string }
	}
	if (!$tap->is_good_plan || !$tap->tests_run || $tap->wait && !@failures) {
		my @why = grep { /^stopped: / } lines("tmp_check/log/regress_log_$name");
		push @failures, $why[-1] // 'stopped: with status ' . $tap->exit;
	}
	return $passed, $tap->tests_run, @failures;
}

my %known;
for (grep { /^[^#]/ } lines('known.tsv')) {
	my ($name, $text, $reason) = split /\t/;
	push @{ $known{$name} }, { text => $text, reason => $reason };
}
my @only = split /[ ,]+/, $ENV{ONLY} // '';
my @names = grep { my $name = $_; !@only || any { index($name, $_) >= 0 } @only } map { m{t/(.*)\.pl} } glob 't/*.pl';
@names or die "there is no such file to play\n";

my ($all_passed, $all_made, $whole, $stopped, $unexpected) = (0) x 5;
for my $name (@names) {
	my $began = time;
	my ($passed, $made, @failures) = play($name);
	printf "%-32s %3d/%-3d %4d s\n", $name, $passed, $made, time - $began;
	$all_passed += $passed;
	$all_made   += $made;
	$whole++   unless @failures;
	$stopped++ if any { /^stopped/ } @failures;
	for my $failure (@failures) {
		my $entry = first { !$_->{met} && index($failure, $_->{text}) >= 0 } @{ $known{$name} };
		print $entry ? "    known: $entry->{text}: $entry->{reason}\n" : "    FAILED: $failure\n";
		$entry ? $entry->{met}++ : $unexpected++;
	}
	next if $ENV{POSTGRES};    # which passes what a node does not
	for (grep { !$_->{met} } @{ $known{$name} }) {
		print "    FAILED: known.tsv has a failure that did not come: $_->{text}\n";
		$unexpected++;
	}
}
printf "%d/%d assertions passed; of %d files %d passed whole and %d stopped before their end; %d unexpected failures\n",
  $all_passed, $all_made, scalar @names, $whole, $stopped, $unexpected;
exit($unexpected > 0);
