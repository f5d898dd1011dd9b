package serverlog

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"datapunk/internal/setting"
	"datapunk/types/datetime"
)

// FromSettings returns the format of the log, and its files if logging_collector is on.
func FromSettings(now setting.Source, data string, logger *SystemLogger) (format Format, files *Files, _ error) {
	zone, err := datetime.LoadZone(setting.LogTimezone.In(now))
	if err != nil {
		return format, nil, fmt.Errorf("invalid value for parameter \"log_timezone\": %q", setting.LogTimezone.In(now))
	}
	format = Format{Prefix: setting.LogLinePrefix.In(now), Verbosity: setting.LogErrorVerbosity.In(now), Zone: zone.Location()}
	facility, _ := strconv.Atoi(strings.TrimPrefix(strings.ToLower(setting.SyslogFacility.In(now)), "local"))
	format.Syslog = Syslog{To: logger, Facility: facility, Ident: setting.SyslogIdent.In(now), Numbered: setting.SyslogSequenceNumbers.In(now), Split: setting.SyslogSplitMessages.In(now)}
	for _, name := range strings.Split(setting.LogDestination.In(now), ",") {
		switch name = strings.ToLower(strings.TrimSpace(name)); name {
		case "stderr", "csvlog", "jsonlog", "syslog":
			format.Destinations = append(format.Destinations, name)
		case "":
		default:
			return format, nil, fmt.Errorf("log_destination: %q is none of stderr, csvlog, jsonlog and syslog", name)
		}
	}
	if setting.LoggingCollector.In(now) {
		files = &Files{Data: data, Directory: setting.LogDirectory.In(now), Name: setting.LogFilename.In(now), Age: time.Duration(setting.LogRotationAge.In(now)) * time.Minute,
			Size: setting.LogRotationSize.In(now) << 10, Truncate: setting.LogTruncateOnRotation.In(now), Mode: os.FileMode(setting.LogFileMode.In(now))}
	}
	return format, files, nil
}
