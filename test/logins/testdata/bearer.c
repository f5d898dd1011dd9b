/* Logs in with libpq 18 and a given token, and prints what the server asked for. Usage: bearer CONNINFO TOKEN */
#include <stdio.h>
#include <libpq-fe.h>

static char *token;

static int supply(PGauthData type, PGconn *conn, void *data) {
	PGoauthBearerRequest *request = data;
	if (type != PQAUTHDATA_OAUTH_BEARER_TOKEN)
		return 0;
	printf("scope: %s\n", request->scope);
	request->token = token;
	return 1;
}

int main(int argc, char **argv) {
	token = argv[2];
	PQsetAuthDataHook(supply);
	PGconn *conn = PQconnectdb(argv[1]);
	puts(PQstatus(conn) == CONNECTION_OK ? PQgetvalue(PQexec(conn, "SELECT system_user"), 0, 0) : PQerrorMessage(conn));
	return 0;
}
